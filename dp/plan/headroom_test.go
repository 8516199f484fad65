package plan

import (
	"math"
	"math/rand/v2"
	"testing"
)

func TestHeadroomChangesOnlyTheGrid(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	upTo := func(most float64) float64 { return math.Pow(most, random.Float64()) }
	var full, limited int
	for i := range 500 {
		m, err := New(Spec{
			Phase: "p", SampleRate: min(1, 10/upTo(1e3)), Nominal: int(upTo(1e7)), NoiseMultiplier: upTo(100) / 3,
			ClipNorm: 1, Dim: int(upTo(1e7)), Steps: 1, LossBound: float64(i % 2), ClipShare: i%3 == 0,
		})
		if err != nil {
			continue // the grid is too coarse
		}
		wide := m.WithHeadroom()
		if err := wide.Validate(); err != nil || wide.NoiseMultiplier() < m.NoiseMultiplier() || wide.GradientDim() != m.GradientDim() {
			t.Fatalf("%+v became %+v (%v)", m, wide, err)
		}
		n := wide.Capacity()
		if n < int(m.Nominal()) || wide.batchBound(float64(n))*wide.Delta+NoiseTail*wide.SigmaInt > math.MaxInt32 {
			t.Fatalf("%+v has the capacity %d", wide, n)
		}
		if n == m.MostExamples() {
			full++
		} else if limited++; m.sizedFor(n+1).Validate() == nil {
			t.Fatalf("%+v could hold more than %d", wide, n)
		}
		wide.Delta, wide.SigmaInt, wide.LossDelta, wide.ClipDelta = m.Delta, m.SigmaInt, m.LossDelta, m.ClipDelta
		if wide != m {
			t.Fatalf("%+v became %+v", m, wide)
		}
	}
	if full == 0 || limited == 0 {
		t.Errorf("%d mechanisms got full headroom and %d less: the test needs both", full, limited)
	}
}
