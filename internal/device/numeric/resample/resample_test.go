package resample

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/dploda/dploda/internal/device"
)

// The scaling itself is held against PyTorch's in internal/nn/encoder.
func TestTheAdjointIsTheTranspose(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	random := func(n int) []float32 {
		v := make([]float32, n)
		for i := range v {
			v[i] = r.Float32() - 0.5
		}
		return v
	}
	dot := func(a, b []float32) (sum float64) {
		for i := range a {
			sum += float64(a[i]) * float64(b[i])
		}
		return sum
	}
	for range 200 {
		s := New(device.Shape{C: 2, H: 1 + r.IntN(20), W: 1 + r.IntN(20)}, 1+r.IntN(20), 1+r.IntN(20))
		x, y := random(s.From.Len()), random(s.To.Len())
		there, back := make([]float32, len(y)), make([]float32, len(x))
		Scale(s, there, x)
		Scale(s.Adjoint(), back, y)
		if a, b := dot(there, y), dot(x, back); math.Abs(a-b) > 1e-5 {
			t.Fatalf("from %v to %v: ⟨Ax, y⟩ = %v, ⟨x, Aᵀy⟩ = %v", s.From, s.To, a, b)
		}
	}
}
