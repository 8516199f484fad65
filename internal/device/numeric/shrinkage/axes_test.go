package shrinkage

import (
	"math/rand/v2"
	"slices"
	"testing"

	"gonum.org/v1/gonum/mat"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// A subspace has vectors of a few dense directions, of which no single value tells much.
type subspace struct {
	*rand.Rand
	dim        int
	directions []float32
}

func newSubspace(seed uint64, dim, rank int) subspace {
	s := subspace{Rand: rand.New(rand.NewPCG(seed, 1)), dim: dim}
	s.directions = s.normals(rank*dim, 1/linalg.Sqrt(float32(rank)))
	return s
}

func (s subspace) normals(n int, deviation float32) []float32 {
	x := make([]float32, n)
	for i := range x {
		x[i] = deviation * float32(s.NormFloat64())
	}
	return x
}

func (s subspace) vectors(n int) (rows [][]float32) {
	for range n {
		rows = append(rows, linalg.Combine(s.directions, s.normals(len(s.directions)/s.dim, 1)))
	}
	return rows
}

// residual is the squared error after denoising, over that of the noise.
func (s subspace) residual(structure Structure, truth [][]float32, noise float32) (ratio float32) {
	var rows [][]float32
	for _, x := range truth {
		rows = append(rows, linalg.Combine(slices.Concat(x, s.normals(s.dim, noise)), []float32{1, 1}))
	}
	structure.Denoise(rows, slices.Repeat([]float32{noise}, len(rows)))
	for i, row := range rows {
		linalg.AddScaled(row, -1, truth[i])
		ratio += linalg.Inner(row, row) / (noise * noise * float32(s.dim*len(rows)))
	}
	return ratio
}

// The true axes leave about 8/600 of the noise. Each ratio is a mean of at least 48 squares, and its bound over
// twice what is expected, so other seeds would fail less than once in a million times.
func TestAxesRemoveNoiseAndWrongOnesDoNoHarm(t *testing.T) {
	t.Parallel()
	const dim, rank = 600, 8
	own, plain := newSubspace(1, dim, rank), Structure{Ends: []int{dim}}
	right, wrong := plain.Along(own.vectors(64), 16), plain.Along(newSubspace(2, dim, rank).vectors(64), 16)
	for _, noise := range []float32{2, 0.5, 0.01} {
		truth := own.vectors(6)
		with, misled, without := own.residual(right, truth, noise), own.residual(wrong, truth, noise), own.residual(plain, truth, noise)
		if !(with < 0.04 && without > 0.1 && misled < 1.2*without) {
			t.Errorf("of noise %v, the true axes leave %v, wrong ones %v, and none %v", noise, with, misled, without)
		}
	}
}

func TestAxesOfDegenerateSamplesGiveNumbers(t *testing.T) {
	t.Parallel()
	const dim = 40
	s := newSubspace(1, dim, 1)
	for name, samples := range map[string][][]float32{"zero": slices.Repeat([][]float32{make([]float32, dim)}, 8), "one direction": s.vectors(8), "one sample": s.vectors(1)} {
		if r := s.residual(Structure{Ends: []int{dim}, Reflections: []Reflection{Identity(dim)}}.Along(samples, 8), s.vectors(2), 1); !(r < 1.5) {
			t.Errorf("%s: %v of the noise is left", name, r)
		}
	}
}

func TestWhitenInvertsTheCovariance(t *testing.T) {
	t.Parallel()
	const dim, n, ridge = 50, 40, 0.5
	s, covariance := newSubspace(1, dim, 3), mat.NewSymDense(dim, nil)
	wide := func(x []float32) *mat.VecDense {
		v := mat.NewVecDense(dim, nil)
		for i := range x {
			v.SetVec(i, float64(x[i]))
		}
		return v
	}
	samples, x := s.vectors(n), s.normals(dim, 1)
	for _, sample := range samples {
		linalg.Scale(sample, 4/linalg.Norm(sample)) // Along would give them one length
		covariance.SymRankOne(covariance, 1.0/n, wide(sample))
	}
	for i := range dim {
		covariance.SetSym(i, i, covariance.At(i, i)+ridge)
	}
	var back mat.VecDense
	back.MulVec(covariance, wide(Structure{Ends: []int{dim}}.Along(samples, 6).Whiten(x, ridge)))
	if back.SubVec(&back, wide(x)); back.Norm(2) > 0.02*wide(x).Norm(2) { // six iterations find the axes only so well
		t.Errorf("the covariance times the result is %v from x", back.Norm(2))
	}
}
