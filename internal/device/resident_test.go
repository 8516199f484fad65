package device

import (
	"math"
	"slices"
	"testing"

	"gonum.org/v1/gonum/stat"
	"gonum.org/v1/gonum/stat/distuv"
)

// TestPhilox has the known answers of Random123.
func TestPhilox(t *testing.T) {
	if got := philox([4]uint32{}, 0, 0); got != [4]uint32{0x6627e8d5, 0xe169c58d, 0xbc57ac4c, 0x9b00dbd8} {
		t.Errorf("of zeros: %x", got)
	}
	if got := philox([4]uint32{0x243f6a88, 0x85a308d3, 0x13198a2e, 0x03707344}, 0xa4093822, 0x299f31d0); got != [4]uint32{0xd16cfe09, 0x94fdcceb, 0x5001e420, 0x24126ea1} {
		t.Errorf("of π's digits: %x", got)
	}
}

func drawn(seed [4]uint32, n int, deviation float32) []float64 {
	x, wide := make([]float32, n), make([]float64, n)
	Noise{Seed: seed, Noise: deviation, Count: int32(n)}.Apply(x)
	for i, v := range x {
		wide[i] = float64(v)
	}
	return wide
}

// TestNoiseIsStandardNormal by Kolmogorov and Smirnov, whose √n·D exceeds 2 once in 1,500 tries. A deviation of 1.05 fails.
func TestNoiseIsStandardNormal(t *testing.T) {
	const n = 100_000
	for deviation, normal := range map[float32]bool{1: true, 1.05: false} {
		distance := 0.0
		for i, x := range slices.Sorted(slices.Values(drawn([4]uint32{1, 2, 3, 4}, n, deviation))) {
			distance = max(distance, math.Abs(distuv.UnitNormal.CDF(x)-(float64(i)+0.5)/n))
		}
		if got := math.Sqrt(n) * distance; got < 2 != normal {
			t.Errorf("a deviation of %g gives √n·D = %.2f", deviation, got)
		}
	}
}

// TestEveryWordOfTheSeedCounts: the correlation of independent noises has a deviation of 1/√n.
func TestEveryWordOfTheSeedCounts(t *testing.T) {
	const n = 10_000
	for word := range 4 {
		var other [4]uint32
		other[word] = 1
		if r := stat.Correlation(drawn([4]uint32{}, n, 1), drawn(other, n, 1), nil); math.Abs(r) > 4/math.Sqrt(n) {
			t.Errorf("seeds that differ in word %d give a correlation of %.3f", word, r)
		}
	}
}
