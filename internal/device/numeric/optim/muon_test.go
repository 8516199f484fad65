package optim

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"gonum.org/v1/gonum/mat"
)

func normals(n int, seed uint64) []float32 {
	r, x := rand.New(rand.NewPCG(seed, 1)), make([]float32, n)
	for i := range x {
		x[i] = float32(r.NormFloat64())
	}
	return x
}

// newtonSchulz is the iteration as Jordan et al. write it, in float64.
func newtonSchulz(a []float32, rows, cols int) []float64 {
	x := mat.NewDense(rows, cols, nil)
	for i, v := range a {
		x.Set(i/cols, i%cols, float64(v))
	}
	x.Scale(1/mat.Norm(x, 2), x)
	for range 5 {
		var g, gx, ggx mat.Dense
		g.Mul(x, x.T())
		gx.Mul(&g, x)
		ggx.Mul(&g, &gx)
		x.Apply(func(i, j int, v float64) float64 { return 3.4445*v - 4.775*gx.At(i, j) + 2.0315*ggx.At(i, j) }, x)
	}
	return x.RawMatrix().Data
}

func TestMuonAgainstItsDefinition(t *testing.T) {
	const rate, decay, beta, offset = 0.01, 0.1, 0.9, 3
	for _, m := range []Matrix{{offset, 32, 288}, {offset, 40, 7}, {offset, 1, 5}, {offset, 17, 33}} {
		n, c := m.Rows*m.Cols, DefaultAdam()
		c.WeightDecay = decay
		muon, err := NewMuon(n+2*offset, []Matrix{m}, c)
		if err != nil {
			t.Fatal(err)
		}
		adam, _ := NewAdam(n+2*offset, DefaultAdam()) // only the matrix decays
		got := normals(n+2*offset, 1)
		want, momentum := slices.Clone(got), make([]float32, n)
		for step := range uint64(3) {
			grad, ahead := normals(len(got), 2+step), make([]float32, n)
			for i := range momentum {
				momentum[i] = beta*momentum[i] + (1-beta)*grad[offset+i]
				ahead[i] = beta*momentum[i] + (1-beta)*grad[offset+i]
			}
			before := slices.Clone(want)
			if err := adam.Step(want, grad, rate); err != nil {
				t.Fatal(err)
			}
			for i, u := range newtonSchulz(ahead, m.Rows, m.Cols) {
				want[offset+i] = before[offset+i]*(1-rate*decay) - float32(rate*0.2*math.Sqrt(float64(max(m.Rows, m.Cols)))*u)
			}
			if err := muon.Step(got, grad, rate); err != nil {
				t.Fatal(err)
			}
		}
		for i := range got {
			if math.Abs(float64(got[i]-want[i])) > 1e-3*rate {
				t.Fatalf("%+v: parameter %d is %v, want %v", m, i, got[i], want[i])
			}
		}
	}
}

// Layers behind one that starts at zero have no gradient at first.
func TestMuonLeavesAMatrixWithoutGradient(t *testing.T) {
	muon, _ := NewMuon(6, []Matrix{{0, 2, 3}}, DefaultAdam())
	params := normals(6, 1)
	if err := muon.Step(params, make([]float32, 6), 0.1); err != nil || !slices.Equal(params, normals(6, 1)) {
		t.Errorf("%v, %v", params, err)
	}
}
