package cmath

import "math"

// On arm64 Go fuses a product with a following addition, even across statements and inlined calls,
// and so rounds once where amd64 rounds twice. That breaks the error-free transformations below. An
// explicit float64(...) forbids the fusion, so every product that meets an addition has one.

// double2 is a number as the sum of two doubles, with about 105 bits. hi is the double nearest to
// the sum.
type double2 struct{ hi, lo float64 }

// sum returns a+b exactly.
func sum(a, b float64) double2 {
	s := a + b
	part := s - a
	return double2{s, (a - (s - part)) + (b - part)}
}

// sumOrdered is sum for |a| >= |b| or a = 0.
func sumOrdered(a, b float64) double2 {
	s := a + b
	return double2{s, b - (s - a)}
}

// product returns a*b exactly.
func product(a, b float64) double2 {
	p := float64(a * b)
	return double2{p, math.FMA(a, b, -p)}
}

// horner returns c[0] + x*(c[1] + x*(c[2] + ...)).
func horner(x float64, c ...float64) (y float64) {
	for i := len(c) - 1; i >= 0; i-- {
		y = c[i] + float64(x*y)
	}
	return y
}

func (x double2) neg() double2 { return double2{-x.hi, -x.lo} }

func (x double2) add(y double2) double2 {
	s, t := sum(x.hi, y.hi), sum(x.lo, y.lo)
	s = sumOrdered(s.hi, s.lo+t.hi)
	return sumOrdered(s.hi, s.lo+t.lo)
}

func (x double2) mul(y double2) double2 {
	p := product(x.hi, y.hi)
	return sumOrdered(p.hi, p.lo+(float64(x.hi*y.lo)+float64(x.lo*y.hi)))
}

func (x double2) scale(f float64) double2 {
	p := product(x.hi, f)
	return sumOrdered(p.hi, p.lo+float64(x.lo*f))
}

func (x double2) div(y double2) double2 {
	q := x.hi / y.hi
	rest := x.add(y.scale(-q))
	return sumOrdered(q, rest.hi/y.hi)
}

// sqrt returns the root of a positive number.
func (x double2) sqrt() double2 {
	r := math.Sqrt(x.hi)
	rest := x.add(product(r, r).neg())
	return sumOrdered(r, rest.hi/(2*r))
}
