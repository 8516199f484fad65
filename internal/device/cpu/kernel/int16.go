package kernel

import "math"

// A vector is quantized by scaling it to the Euclidean norm int16Norm and rounding. So its elements fit
// int16 and, by the Cauchy-Schwarz inequality, its product with another fits int32: sums are exact,
// in any order. It is stored as pairs of int16, each in the place of a float, followed by its step size.
const (
	int16Norm = 32000
	// rounder, added to a float32 of int16's range, leaves the nearest integer in the low bits.
	rounder = 3 << 22
	// squaresFloor starts a sum of squares, for those that underflow and for vectors of zeros.
	squaresFloor = 0x1p-100
)

// quantizedLen is the floats of a quantized vector of n elements.
func quantizedLen(n int) int { return n/2 + 1 }

// Int16Pays reports whether the products of a [TiledConv] save more time in int16 than quantizing
// takes. It is a function of the shape alone, for it decides about bits.
func Int16Pays(cin, cout int) bool { return cin%4 == 0 && min(cin, cout) >= 16 }

// toInt16Args are the arguments of the quantization, in place, of x[channels][16] in each lane.
// channels is a multiple of 4.
type toInt16Args struct {
	x                    *float32
	channels             int
	norm, rounder, floor float32 //lint:ignore U1000 the assembly's constants
}

func lanesToInt16(x []float32, channels int) {
	a := toInt16Args{&x[:channels*Lanes][0], channels, int16Norm, rounder, squaresFloor}
	if active == portable || !HasInt16() {
		toInt16Portable(&a)
		return
	}
	assembly().toInt16.run(&a)
}

func toInt16Portable(a *toInt16Args) {
	for lane := range Lanes {
		toInt16(offset(a.x, lane), offset(a.x, lane), a.channels, Lanes)
	}
}

// toInt16 takes n elements, a multiple of 4, that are stride floats apart. dst may be src.
func toInt16(dst, src *float32, n, stride int) {
	at := func(i int) float32 { return *offset(src, i*stride) }
	sums := [4]float32{squaresFloor, squaresFloor, squaresFloor, squaresFloor}
	for i := range n {
		sums[i%4] = fma32(at(i), at(i), sums[i%4])
	}
	norm := float32(math.Sqrt(float64((sums[0] + sums[1]) + (sums[2] + sums[3]))))
	scale := int16Norm / norm
	round := func(i int) uint32 { return math.Float32bits(fma32(at(i), scale, rounder)) }
	for i := range n / 2 {
		*offset(dst, i*stride) = math.Float32frombits(round(2*i)&0xffff | round(2*i+1)<<16)
	}
	*offset(dst, n/2*stride) = norm / int16Norm
}

// int16ProductPortable is the product of summedArgs for quantized rows of x and
// lanes of dy. Runs and tail count pairs.
func int16ProductPortable(rows, groups int, a *summedArgs) {
	pairs := a.runs*Lanes + a.tail
	for row := range rows * a.tiles {
		x := offset(a.x, row*a.xRow/4)
		for group := range groups {
			var sums [Lanes]int32
			dy := offset(a.dy, group*a.dyGroup/4)
			for k := range pairs {
				w := int32(math.Float32bits(*offset(x, k)))
				for l, pair := range pixel(dy, k*a.dyLane/4) {
					v := int32(math.Float32bits(pair))
					sums[l] += w>>16*(v>>16) + int32(int16(w))*int32(int16(v))
				}
			}
			dst := pixel(a.dst, (row*a.dstRow+group*a.dstGroup)/4)
			for l, step := range pixel(dy, pairs*a.dyLane/4) {
				sum := float32(float32(sums[l]) * *offset(x, pairs) * step)
				if a.accumulate {
					sum += dst[l]
				}
				dst[l] = sum
			}
		}
	}
}
