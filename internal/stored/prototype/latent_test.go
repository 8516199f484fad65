package prototype

import (
	"math"
	"slices"
	"testing"
)

// TestCentredSums: their mean is the same centre, of a latent that is cut off at ±2, and noise moves
// it as PixelNoise says: half as far.
func TestCentredSums(t *testing.T) {
	pooled := PoolLatent([]float32{-7, -1, 0.5, 2}, 1, 2, 2, 2)
	if want := []float32{0, 0.25, 0.625, 1}; !slices.EqualFunc(pooled, want, func(a, b float32) bool { return math.Abs(float64(a-b)) < 1e-6 }) {
		t.Fatalf("pooled to %v, want %v", pooled, want)
	}
	const images, noise = 10, 0.4
	for centred, want := range map[bool]float64{false: 0.04, true: 0.02} {
		c := New(Spec{Classes: 1, Clusters: 1, Channels: 1, Side: 2, Rounds: 1, Centred: centred})
		one, sums := make([]float32, c.Spec.Dim()), make([]float64, c.Spec.Dim())
		c.Contribute(one, pooled, 0)
		for i, v := range one {
			sums[i] = images * float64(v)
		}
		sums[1] += noise
		if err := c.Update(sums, noise); err != nil {
			t.Fatal(err)
		}
		got := c.Center(0, 0)
		if math.Abs(float64(got[2]-pooled[2])) > 1e-6 || math.Abs(float64(got[1]-pooled[1])-want) > 1e-6 || math.Abs(c.Spec.PixelNoise(noise, images)-want) > 1e-9 {
			t.Errorf("centred %v: the centre of %v is %v, its noise %v", centred, pooled, got, c.Spec.PixelNoise(noise, images))
		}
	}
}
