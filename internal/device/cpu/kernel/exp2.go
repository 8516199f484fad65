package kernel

import "math"

// Powers of two are cheaper than [Exp]: the exponent splits exactly into an integer and a rest,
// and the factor log₂e goes into one that the exponent has anyway. Rounding that costs a relative
// error of 1e-7 for each unit of the exponent, as any rounding of an argument does.

// exp2Factors are the coefficients of a polynomial within 1e-7 of 2^f for |f| <= 1/2, the highest first.
var exp2Factors = [...]float32{0.0013264727, 0.009671513, 0.055507336, 0.24022242, 0.693147, 1}

const (
	exp2Limit  = 100             // exponents are clamped to it, so that no subnormal number slows a processor
	exp2Round  = roundBits + 127 // leaves the exponent's field of a float32 in the low bits
	minusLog2E = -log2E
	minusLn2   = -math.Ln2
)

// exp2Parts returns two factors of scale·2^t, for a clamped t.
func exp2Parts(t, scale float32) (rest, power float32) {
	n := t + exp2Round
	f := t - float32(n-exp2Round)
	rest = scale * exp2Factors[0]
	for _, factor := range exp2Factors[1:] {
		rest = fma32(rest, f, scale*factor)
	}
	return rest, math.Float32frombits(math.Float32bits(n) << 23)
}

// siluDivisor is -log₂e·(1 + 2^t). With t = -log₂e·z, silu(z) is t over it.
func siluDivisor(t float32) float32 {
	rest, power := exp2Parts(min(max(t, -exp2Limit), exp2Limit), minusLog2E)
	return fma32(rest, power, minusLog2E)
}

func siluBase2Portable(op planeOp, a *planeArgs) {
	for r := range a.rows {
		for c := range a.cols {
			d := pixel(a.dst, r*a.dRow+c*Lanes)
			for l, x := range pixel(a.x, r*a.xRow+c*Lanes) {
				t := fma32(x, a.vector(1)[l], a.vector(2)[l])
				if op == opSiLUBase2 {
					d[l] = t / siluDivisor(t)
					continue
				}
				s := minusLog2E / siluDivisor(t)
				d[l] = fma32(fma32(-s, s, s), t*minusLn2, s) * pixel(a.y, r*a.yRow+c*Lanes)[l]
				a.vector(4)[l] += float32(d[l])
				a.vector(5)[l] = fma32(d[l], x-a.vector(0)[l], a.vector(5)[l])
			}
		}
	}
}

// exp2Of is 2^t for t <= 0.
func exp2Of(t float32) float32 {
	rest, power := exp2Parts(max(t, -exp2Limit), 1)
	return rest * power
}
