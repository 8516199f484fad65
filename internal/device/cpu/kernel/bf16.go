package kernel

import (
	"math"
	"sync"
)

// A Multiplier computes products of bfloat16 with sums in float32.
//
// Its kernels round their float32 factors and put two terms of a sum side by side in
// 32 bits, a pair. Pairs lie in slices of float32, 16 lanes to a vector like all else.
// The zero value is the portable twin of VDPBF16PS.
type Multiplier struct {
	// Tiles tells AMX's TDPBF16PS from VDPBF16PS. Their sums have different orders.
	Tiles bool
	// Fingerprint is empty where the bits are those of the portable twin. Otherwise it
	// is the same on processors that round alike.
	Fingerprint string
	by          implementation
}

// implementation is what executes a multiplier's instruction.
type implementation int

const (
	byTwin implementation = iota
	byAVX2
	byProcessor
)

// Multipliers lists those of the processor that compute rightly, the fastest first. They
// belong to the level avx512. The first call there probes them.
func Multipliers() []Multiplier {
	if Level() != "avx512" {
		return nil
	}
	return probed()
}

var probed = sync.OnceValue(func() (right []Multiplier) {
	for _, m := range instructions() {
		p := newProbe()
		if m, ok := p.admit(m, p.run(m)); ok {
			right = append(right, m)
		}
	}
	return right
})

// Emulation returns a multiplier with the bits of VDPBF16PS that every machine can run:
// with AVX2 nearly as fast as float32, otherwise as slowly as all portable Go.
func Emulation() Multiplier { return Multiplier{by: emulation()} }

// Speedup is how many times the float32 peak the instruction reaches on the processors
// that are best at it: a pair for a product, or 512 multiply-adds a cycle for 32.
func (m Multiplier) Speedup() int {
	if m.Tiles {
		return 16
	}
	return 2
}

const (
	signBit   = 1 << 31
	upperBits = 0xffff0000 // of a float32, those that bfloat16 has
)

// roundBF16 rounds to the nearest bfloat16, ties to even, as VCVTNEPS2BF16 does: subnormal
// numbers become zero, and a NaN stays one whatever bits it loses.
func roundBF16(x float32) uint32 {
	bits := math.Float32bits(x)
	switch size := bits &^ signBit; {
	case size > 0xff<<23:
		return (bits | 1<<22) & upperBits
	case size < 1<<23:
		return bits & signBit
	}
	return nearestBF16(bits)
}

// isNormal reports whether a float32 is neither zero, subnormal nor NaN.
func isNormal(bits uint32) bool { return bits&^signBit-1<<23 <= 0xfe<<23 }

// nearestBF16 rounds such a number, ties to even.
func nearestBF16(bits uint32) uint32 { return (bits + 0x7fff + bits>>16&1) & upperBits }

// pairOf puts the first number into the upper half, which VDPBF16PS adds first.
func pairOf(first, second float32) float32 {
	return math.Float32frombits(roundBF16(first) | roundBF16(second)>>16)
}

func unpair(pair float32) (first, second float64) {
	bits := math.Float32bits(pair)
	return float64(math.Float32frombits(bits & upperBits)), float64(math.Float32frombits(bits << 16))
}

// flushed rounds to float32 as both instructions do: what is subnormal after rounding to 24
// bits becomes zero. x is the float64 sum of two numbers of at most 24 bits, which may be
// rounded twice without harm.
func flushed(x float64) float64 {
	if math.Abs(x) < 0x1p-126-0x1p-151 {
		return math.Copysign(0, x)
	}
	return float64(float32(x))
}
