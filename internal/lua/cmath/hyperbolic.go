package cmath

import "math"

// The hyperbolic functions follow the formulas of glibc, whose results aren't always the nearest
// ones: t is e^|x| or e^|x|-1.

// manyBits is a size of x from which e^-x doesn't change a result near e^x.
const manyBits = 22

// Sinh returns the hyperbolic sine of x.
func Sinh(x float64) float64 {
	size, half := math.Abs(x), math.Copysign(0.5, x)
	switch {
	case x != x || math.IsInf(x, 0) || size < 0x1p-28:
		return x
	case size < manyBits:
		t := math.Expm1(size)
		if size < 1 {
			return half * (2*t - t*t/(t+1))
		}
		return half * (t + t/(t+1))
	}
	return math.Copysign(halfExp(size), x)
}

// Cosh returns the hyperbolic cosine of x.
func Cosh(x float64) float64 {
	size := math.Abs(x)
	switch {
	case x != x:
		return x
	case size < math.Ln2/2:
		t := math.Expm1(size)
		return 1 + t*t/(2*(1+t))
	case size < manyBits:
		t := Exp(size)
		return float64(t/2) + 0.5/t
	}
	return halfExp(size)
}

// halfExp returns e^x/2, also where e^x is out of range.
func halfExp(x float64) float64 {
	if x <= 709 {
		return Exp(x) / 2
	}
	root := Exp(x / 2)
	return root / 2 * root
}

// Tanh returns the hyperbolic tangent of x.
func Tanh(x float64) float64 {
	size := math.Abs(x)
	switch {
	case x != x || size < 0x1p-55:
		return x
	case size < 1:
		t := math.Expm1(-2 * size)
		return math.Copysign(t/(t+2), x)
	case size < manyBits:
		t := math.Expm1(2 * size)
		return math.Copysign(1-2/(t+2), x)
	}
	return math.Copysign(1, x)
}
