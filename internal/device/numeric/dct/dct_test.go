package dct

import (
	"math"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/nn/draws"
)

func TestAgainstTheDefinition(t *testing.T) {
	basis := func(k, i, n int) float64 {
		return math.Sqrt(float64(min(k+1, 2))/float64(n)) * math.Cos(math.Pi*float64(k)*(float64(i)+0.5)/float64(n))
	}
	for _, s := range []device.Shape{{C: 1, H: 1, W: 1}, {C: 3, H: 5, W: 8}, {C: 4, H: 7, W: 2}, {C: 1, H: 17, W: 33}} {
		x := make([]float32, s.Len())
		draws.New(draws.SeedKey(1, "dct")).Stream(0, 0, draws.Noise).Normals(x)
		transform := New(s)
		got := transform.Forward(x)
		back := transform.Inverse(got)
		for k := range got {
			var want float64
			for i, v := range x {
				want += float64(v) * basis(k/(s.H*s.W), i/(s.H*s.W), s.C) * basis(k/s.W%s.H, i/s.W%s.H, s.H) * basis(k%s.W, i%s.W, s.W)
			}
			if math.Abs(float64(got[k])-want) > 1e-5 || math.Abs(float64(back[k]-x[k])) > 1e-5 {
				t.Fatalf("%v: coefficient %d is %v, want %v; value %v came back as %v", s, k, got[k], want, x[k], back[k])
			}
		}
	}
}
