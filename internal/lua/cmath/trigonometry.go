package cmath

import "math"

// A quarter turn, pi/2, in four parts. The products of the first two with an integer up to
// maxTurns are exact.
const (
	quarter1 = 0x1.921fb544p+0
	quarter2 = 0x1.0b4611a6p-34
	quarter3 = 0x1.3198a2e037073p-69
	quarter4 = 0x1.129024e088a68p-123
	maxTurns = 1 << 20
)

// sinSeries and cosSeries are the first factors of the Taylor series after 1: -1/3!, 1/5!, ... and
// -1/2!, 1/4!, ... The rest needs only one double a factor.
var (
	sinSeries = inverses(-6, 120, -5040, 362880)
	cosSeries = inverses(-2, 24, -720, 40320, -3628800)
)

func inverses(numbers ...float64) (all []double2) {
	for _, n := range numbers {
		all = append(all, double2{1, 0}.div(double2{n, 0}))
	}
	return all
}

// series returns 1 + factors[0]*x + factors[1]*x^2 + ... + last*x^(n+1).
func series(x double2, factors []double2, last float64) double2 {
	s := double2{last, 0}
	for i := len(factors) - 1; i >= 0; i-- {
		s = s.mul(x).add(factors[i])
	}
	return s.mul(x).add(double2{1, 0})
}

// sincos returns sine and cosine of x. ok is false for numbers that it can't reduce.
func sincos(x float64) (sin, cos double2, ok bool) {
	turns := math.RoundToEven(x * (2 / math.Pi))
	if !(math.Abs(turns) <= maxTurns) {
		return sin, cos, false
	}
	r := sum(x-float64(turns*quarter1), float64(-turns*quarter2))
	r = r.add(product(-turns, quarter3)).add(double2{float64(-turns * quarter4), 0})
	square := r.mul(r)
	h := square.hi
	sin = r.mul(series(square, sinSeries, horner(h, -1./39916800, 1./6227020800, h/355687428096000-1./1307674368000)))
	cos = series(square, cosSeries, horner(-h, 1./479001600, 1./87178291200, 1./20922789888000-h/6402373705728000))
	switch int(turns) & 3 {
	case 1:
		return cos, sin.neg(), true
	case 2:
		return sin.neg(), cos.neg(), true
	case 3:
		return cos.neg(), sin, true
	}
	return sin, cos, true
}

// Sin returns the sine of x.
func Sin(x float64) float64 {
	if sin, _, ok := sincos(x); ok && x != 0 {
		return sin.hi
	}
	return special(x, math.Sin)
}

// Cos returns the cosine of x.
func Cos(x float64) float64 {
	if _, cos, ok := sincos(x); ok {
		return cos.hi
	}
	return special(x, math.Cos)
}

// Tan returns the tangent of x.
func Tan(x float64) float64 {
	if sin, cos, ok := sincos(x); ok && x != 0 {
		return sin.div(cos).hi
	}
	return special(x, math.Tan)
}

// special returns f(x) for 0 and for numbers that are not finite or very large.
func special(x float64, f func(float64) float64) float64 {
	switch {
	case x != x:
		return x
	case math.IsInf(x, 0):
		return invalid()
	}
	return f(x)
}

// angle returns the angle of the point (x, y), by a step of Newton's method from what math.Atan2
// returns.
func angle(y, x double2) float64 {
	first := math.Atan2(y.hi, x.hi)
	sin, cos, _ := sincos(first)
	across := y.mul(cos).add(x.mul(sin).neg())
	along := x.mul(cos).add(y.mul(sin))
	return first + across.hi/along.hi
}

// tiny and huge bound the numbers for which angle neither underflows nor overflows.
const (
	tiny = 1e-140
	huge = 1e140
)

func isModerate(x float64) bool { return tiny < math.Abs(x) && math.Abs(x) < huge }

// Atan returns the arc tangent of x.
func Atan(x float64) float64 {
	if x != x {
		return x
	}
	if !isModerate(x) {
		return math.Atan(x)
	}
	return angle(double2{x, 0}, double2{1, 0})
}

// Atan2 returns the angle of the point (x, y).
func Atan2(y, x float64) float64 {
	switch {
	case x != x:
		return x
	case y != y:
		return y
	case !isModerate(x) || !isModerate(y):
		return math.Atan2(y, x)
	}
	return angle(double2{y, 0}, double2{x, 0})
}

// Asin returns the arc sine of x.
func Asin(x float64) float64 {
	if other, ok := leg(x); ok {
		return angle(double2{x, 0}, other)
	}
	return outside(x, math.Asin)
}

// Acos returns the arc cosine of x.
func Acos(x float64) float64 {
	if other, ok := leg(x); ok {
		return angle(other, double2{x, 0})
	}
	return outside(x, math.Acos)
}

// leg returns the root of 1-x^2. ok is false for x that is outside of -1 to 1, or so near to 0, 1 or
// -1 that angle isn't needed.
func leg(x float64) (other double2, ok bool) {
	if size := math.Abs(x); !(size > tiny && size < 1) {
		return other, false
	}
	return sum(1, -x).mul(sum(1, x)).sqrt(), true
}

func outside(x float64, f func(float64) float64) float64 {
	switch {
	case x != x:
		return x
	case math.Abs(x) > 1:
		return math.NaN()
	}
	return f(x)
}
