package cmath

import "math"

// The logarithm of 2 in two parts. The first has 36 bits, so its products with small integers are
// exact.
const (
	ln2High = 0x1.62e42fefa0000p-1
	ln2Low  = 0x1.cf79abc9e3b3ap-40
)

const (
	maxExp = 709.79  // e^x is infinite above
	minExp = -745.14 // e^x is 0 below
)

// invalid returns the NaN that amd64 makes for an invalid operation. Its sign is negative.
func invalid() float64 { return math.Copysign(math.NaN(), -1) }

// Exp returns e^x.
func Exp(x float64) float64 {
	if x != x {
		return x
	}
	return exp(double2{x, 0})
}

const rootCount = 32

// roots has 2^(i/32).
var roots = makeRoots()

func makeRoots() (roots [rootCount]double2) {
	root := double2{2, 0}
	for n := 1; n < rootCount; n *= 2 {
		root = root.sqrt()
	}
	roots[0] = double2{1, 0}
	for i := 1; i < rootCount; i++ {
		roots[i] = roots[i-1].mul(root)
	}
	return roots
}

func exp(x double2) float64 {
	if x.hi > maxExp {
		return math.Inf(1)
	}
	if x.hi < minExp {
		return 0
	}
	// e^x = 2^(n/32) * e^r, |r| < 0.011
	n := math.RoundToEven(x.hi * (rootCount / math.Ln2))
	r := sum(x.hi-float64(n*(ln2High/rootCount)), float64(-n*(ln2Low/rootCount)))
	r = sumOrdered(r.hi, r.lo+x.lo)
	h := r.hi
	rest := r.lo + float64(h*h*horner(h, 1./2, 1./6, 1./24, 1./120, 1./720, 1./5040+h/40320))
	root := &roots[int(n)&(rootCount-1)]
	p := product(root.hi, h)
	s := sumOrdered(root.hi, p.hi)
	e := s.hi + (s.lo + (p.lo + root.lo + float64(root.hi*rest)))
	k := int(n) >> 5
	if k < -1021 || k > 1023 {
		return math.Ldexp(e, k)
	}
	return e * math.Float64frombits(uint64(k+1023)<<52)
}

// logSteps has -log(n/64) for the n that log uses, at n-firstStep.
var logSteps = makeLogSteps()

const firstStep, lastStep = 45, 91

// rootBits are the bits of the root of 1/2.
const rootBits = 0x3fe6a09e667f3bcd

func makeLogSteps() (steps [lastStep - firstStep + 1]double2) {
	for i := range steps {
		// log(q) = 2 * (t + t^3/3 + t^5/5 + ...) with t = (q-1)/(q+1), q = 64/n
		n := float64(i + firstStep)
		t := double2{64 - n, 0}.div(double2{64 + n, 0})
		power, total, square := t, t, t.mul(t)
		for odd := 3.0; odd < 50; odd += 2 {
			power = power.mul(square)
			total = total.add(power.div(double2{odd, 0}))
		}
		steps[i] = double2{2 * total.hi, 2 * total.lo}
	}
	return steps
}

// log returns the logarithm of a finite number above 0.
func log(x float64) double2 {
	// x = 2^k * z, z between the roots of 1/2 and 2; log(x) = k*log(2) - log(n/64) + log(1+r)
	bits := math.Float64bits(x)
	if x < 0x1p-1022 { // subnormal
		bits = math.Float64bits(x*0x1p52) - 52<<52
	}
	k := int(int64(bits-rootBits) >> 52)
	z := math.Float64frombits(bits - uint64(k)<<52)
	n := math.RoundToEven(64 / z)
	p := product(z, n/64)
	r := sumOrdered(p.hi-1, p.lo)
	h := r.hi
	half := product(h, h/-2)
	step, e := &logSteps[int(n)-firstStep], float64(k)
	// The large parts are added exactly, the errors and small parts as doubles.
	a := sum(float64(e*ln2High), step.hi)
	b := sum(a.hi, h)
	c := sum(b.hi, half.hi)
	cube := float64(h * h * h * horner(-h, 1./3, 1./4, 1./5, 1./6, 1./7, 1./8, 1./9-h/10))
	return sumOrdered(c.hi, cube+(a.lo+b.lo+c.lo+half.lo+float64(r.lo*(1-h))+step.lo+float64(e*ln2Low)))
}

// Log returns the natural logarithm of x.
func Log(x float64) float64 {
	switch {
	case x != x || math.IsInf(x, 1):
		return x
	case x < 0:
		return invalid()
	case x == 0:
		return math.Inf(-1)
	}
	return log(x).hi
}

// Log10 returns the decimal logarithm of x. glibc's is less exact than its other functions, and
// its error is kept: log10(x) = k*log10(2) + log(x/2^k)/log(10), in doubles.
func Log10(x float64) float64 {
	const (
		log2High = 0x1.34413509f6p-2 // the product with k is exact
		log2Low  = 0x1.9fef311f12b36p-42
		perLn10  = 0x1.bcb7b1526e50ep-2
	)
	switch {
	case x != x || math.IsInf(x, 1):
		return x
	case x < 0:
		return math.NaN()
	case x == 0:
		return math.Inf(-1)
	}
	z, k := math.Frexp(x) // from 1/2 on
	if k--; k >= 0 {
		z *= 2
	} else {
		k++
	}
	e := float64(k)
	low := float64(e*log2Low) + float64(perLn10*Log(z))
	return low + float64(e*log2High)
}

// Sqrt returns the square root of x.
func Sqrt(x float64) float64 {
	if x < 0 {
		return invalid() // the NaN of arm64 would be positive
	}
	return math.Sqrt(x)
}

// Pow returns x^y.
func Pow(x, y float64) float64 {
	switch {
	case y == 2:
		return x * x
	case y == 0 || x == 1:
		return 1
	case x != x && y == y && math.Signbit(x) && isOdd(y):
		return -x
	case x != x:
		return x
	case y != y:
		return y
	case x == 0 || math.IsInf(x, 0) || math.IsInf(y, 0):
		return math.Pow(x, y)
	case x < 0 && y != math.Trunc(y):
		return invalid()
	}
	l := log(math.Abs(x))
	power := 0.0
	if size := l.hi * y; size > maxExp || size < minExp { // y may be too large to compute with l
		power = exp(double2{size, 0})
	} else {
		power = exp(l.scale(y))
	}
	if x < 0 && isOdd(y) {
		return -power
	}
	return power
}

func isOdd(y float64) bool { return math.Abs(math.Mod(y, 2)) == 1 }

// Mod returns the rest of x/y, with the sign of x.
func Mod(x, y float64) float64 {
	switch {
	case x != x:
		return x
	case y != y:
		return y
	case y == 0 || math.IsInf(x, 0):
		return invalid()
	}
	return math.Mod(x, y)
}
