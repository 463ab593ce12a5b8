package lua

import (
	"math"
	"sync/atomic"

	"github.com/redwingdb/redwing/internal/lua/cmath"
)

// newMathLibrary returns the table math. Its random numbers come from one sequence for all states
// that share it.
func newMathLibrary() *Table {
	numbers := new(generator)
	numbers.x.Store(firstRandom)
	t := NewLibrary(
		Member{"abs", ofOne(math.Abs)},
		Member{"acos", ofOne(cmath.Acos)},
		Member{"asin", ofOne(cmath.Asin)},
		Member{"atan2", ofTwo(cmath.Atan2)},
		Member{"atan", ofOne(cmath.Atan)},
		Member{"ceil", ofOne(math.Ceil)},
		Member{"cosh", ofOne(cmath.Cosh)},
		Member{"cos", ofOne(cmath.Cos)},
		Member{"deg", ofOne(func(x float64) float64 { return x / radiansPerDegree })},
		Member{"exp", ofOne(cmath.Exp)},
		Member{"floor", mathFloor},
		Member{"fmod", ofTwo(cmath.Mod)},
		Member{"frexp", mathFrexp},
		Member{"ldexp", mathLdexp},
		Member{"log10", ofOne(cmath.Log10)},
		Member{"log", ofOne(cmath.Log)},
		Member{"max", mathMax},
		Member{"min", mathMin},
		Member{"modf", mathModf},
		Member{"pow", ofTwo(cmath.Pow)},
		Member{"rad", ofOne(func(x float64) float64 { return x * radiansPerDegree })},
		Member{"random", numbers.random},
		Member{"randomseed", numbers.seed},
		Member{"sinh", ofOne(cmath.Sinh)},
		Member{"sin", ofOne(cmath.Sin)},
		Member{"sqrt", ofOne(cmath.Sqrt)},
		Member{"tanh", ofOne(cmath.Tanh)},
		Member{"tan", ofOne(cmath.Tan)},
	)
	t.SetString("pi", Number(math.Pi))
	t.SetString("huge", Number(math.Inf(1)))
	t.SetString("mod", t.GetString("fmod"))
	return t
}

const radiansPerDegree = float64(math.Pi) / 180

func ofOne(f func(x float64) float64) Func {
	return func(c *Call) { c.Push(Number(f(c.Number(1)))) }
}

// ofTwo looks at the second argument first, as C compilers do: an error names it.
func ofTwo(f func(x, y float64) float64) Func {
	return func(c *Call) {
		y := c.Number(2)
		c.Push(Number(f(c.Number(1), y)))
	}
}

// mathFloor stands alone because scripts call it most.
func mathFloor(c *Call) { c.Push(Number(math.Floor(c.Number(1)))) }

func mathFrexp(c *Call) {
	fraction, exponent := math.Frexp(c.Number(1))
	c.Push(Number(fraction))
	c.Push(Int(exponent))
}

func mathLdexp(c *Call) {
	exponent := c.Int32(2)
	c.Push(Number(math.Ldexp(c.Number(1), exponent)))
}

// mathModf returns the whole part and the rest, which both have the sign of the argument.
func mathModf(c *Call) {
	f := c.Number(1)
	whole, rest := math.Trunc(f), f
	if math.IsInf(f, 0) {
		rest = 0
	} else if f == f {
		rest = f - whole
	}
	c.Push(Number(whole))
	c.Push(Number(math.Copysign(rest, f)))
}

func mathMax(c *Call) {
	most := c.Number(1)
	for i := 2; i <= c.Len(); i++ {
		if f := c.Number(i); f > most {
			most = f
		}
	}
	c.Push(Number(most))
}

func mathMin(c *Call) {
	least := c.Number(1)
	for i := 2; i <= c.Len(); i++ {
		if f := c.Number(i); f < least {
			least = f
		}
	}
	c.Push(Number(least))
}

// generator makes the random numbers of C's lrand48, as Redis does on all systems. x has 48 bits.
type generator struct{ x atomic.Uint64 }

const (
	firstRandom  = 0x1234abcd330e
	randomFactor = 0x5deece66d
	randomAddend = 11
	randomSeed   = 0x330e // the lower 16 bits of x after randomseed
	maxRandom    = math.MaxInt32
)

// next returns a number from 0 to 1, without 1.
func (g *generator) next() float64 {
	for {
		x := g.x.Load()
		next := (x*randomFactor + randomAddend) & (1<<48 - 1)
		if g.x.CompareAndSwap(x, next) {
			return float64(next>>17%maxRandom) / maxRandom
		}
	}
}

func (g *generator) seed(c *Call) {
	g.x.Store(uint64(uint32(c.Int32(1)))<<16 | randomSeed)
}

// random returns a number from 0 to 1, from 1 to its argument, or from the first to the second. The
// bounds have 32 bits, and so has the size of the interval, which may overflow.
func (g *generator) random(c *Call) {
	f := g.next()
	low, high := 1, 0
	switch c.Len() {
	case 0:
		c.Push(Number(f))
		return
	case 1:
		if high = c.Int32(1); high < 1 {
			c.ArgError(1, "interval is empty")
		}
	case 2:
		if low, high = c.Int32(1), c.Int32(2); low > high {
			c.ArgError(2, "interval is empty")
		}
	default:
		c.Errorf("wrong number of arguments")
	}
	size := int32(high - low + 1)
	c.Push(Number(math.Floor(f*float64(size)) + float64(low)))
}
