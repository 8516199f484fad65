package kernel

import "math"

// For n = -|x|, Φ(n) is e^(-n²/2) times a smooth function, and gelu'(n) = Φ(n) + n·φ(n) is the same
// with n/√(2π) added to that function. Symmetry gives both at x.

// geluFactors are the coefficients of a polynomial for that function, the highest first. With it gelu and its slope are
// within 2.2e-6.
var geluFactors = [...]float32{3.0036396e-05, 0.000518993021, 0.00393318713, 0.0176834674, 0.0546515539, 0.128942582, 0.248944934, 0.398836223, 0.499998274}

const (
	geluLow      = -6 // n is clamped to it
	geluExponent = minusLog2E / 2
	geluDensity  = 0.3989422804 // φ(0)
)

// GELU sets dst = x·Φ(x); dst may be x.
func GELU(e Extent, dst, x View) {
	check2(e, dst, x)
	walk(opGELU, e, dst, x, View{}, nil)
}

// GELUBackward sets dx = dy·gelu'(x); dx may be dy.
func GELUBackward(e Extent, dx, dy, x View) {
	check3(e, dx, x, dy)
	walk(opGELUBackward, e, dx, x, dy, nil)
}

// normalTail returns n, and Φ(n) + n·e^(-n²/2)·linear.
func normalTail(x, linear float32) (n, tail float32) {
	n = max(math.Float32frombits(math.Float32bits(x)|signBit), geluLow)
	rest, power := exp2Parts(float32(float32(n*geluExponent)*n), 1)
	factors := geluFactors
	factors[len(factors)-2] += linear
	tail = factors[0]
	for _, factor := range factors[1:] {
		tail = fma32(tail, n, factor)
	}
	return n, float32(tail * float32(rest*power))
}

func gelu(x float32) float32 {
	n, tail := normalTail(x, 0)
	return fma32(n, tail, max(x, 0))
}

func geluSlope(x float32) float32 {
	_, tail := normalTail(x, geluDensity)
	return 0.5 + math.Float32frombits(math.Float32bits(0.5-tail)^math.Float32bits(x)&signBit)
}
