package shrinkage

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

const side, area = 31, side * side

func normals(r *rand.Rand, n int) []float32 {
	x := make([]float32, n)
	for i := range x {
		x[i] = float32(r.NormFloat64())
	}
	return x
}

// square has the symmetries of a plane that both mirrors negate.
func square() Structure {
	s := Structure{Ends: []int{area}, Reflections: make([]Reflection, 3)}
	for i := range area {
		y, x := i/side, i%side
		for k, source := range []Source{{y*side + side - 1 - x, -1}, {(side-1-y)*side + x, -1}, {x*side + y, 1}} {
			s.Reflections[k] = append(s.Reflections[k], source)
		}
	}
	return s
}

func TestVariancesAreTheProjectionsDiagonals(t *testing.T) {
	s := square()
	variances := s.variances()
	for j := range area {
		unit := make([]float32, area)
		unit[j] = 1
		for p, part := range s.split(unit) {
			if want := variances[p][j]; part[j] != want || linalg.Dot(part, part) != want {
				t.Fatalf("part %d of unit vector %d: %v there and %v in all, want %v", p, j, part[j], linalg.Dot(part, part), want)
			}
		}
	}
}

func TestOuterReflectsAnOuterProduct(t *testing.T) {
	r, x := Reflection{{2, -1}, {1, -1}, {0, -1}, {3, 1}}, []float32{1, 2, 8, 128}
	outer, want := make([]float32, linalg.Triangle(4)), make([]float32, linalg.Triangle(4))
	linalg.AddOuter(outer, x)
	linalg.AddOuter(want, r.Apply(x))
	if got := r.Outer().Apply(outer); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// Each truth has a mean square of 1, as the noise has, so one Wiener gain for all values leaves an error of 1/2. That
// is the least possible without structure, and fails the other cases. The seeds are fixed, so there are no false alarms.
func TestDenoiseFindsEachKindOfStructure(t *testing.T) {
	s, shared := square(), normals(rand.New(rand.NewPCG(2, 0)), area)
	for name, c := range map[string]struct {
		rows  int
		truth func(white []float32) []float32
		bound float32
	}{
		"none":            {8, func(x []float32) []float32 { return x }, 0.6},
		"symmetric":       {8, s.Symmetric, 0.2},
		"few columns":     {8, func(x []float32) []float32 { return append(x[:2], make([]float32, area-2)...) }, 0.2},
		"similar rows":    {8, func(x []float32) []float32 { return linalg.Scaled(x[0], shared) }, 0.2},
		"rows in batches": {maxRows + 1, func(x []float32) []float32 { return linalg.Scaled(x[0], shared) }, 0.2},
	} {
		r := rand.New(rand.NewPCG(1, 0))
		var truths, rows [][]float32
		var noises []float32
		for i := range c.rows {
			truth, row, noise := c.truth(normals(r, area)), normals(r, area), float32(1+i%3)
			linalg.Scale(truth, noise*side/linalg.Norm(truth))
			kernel.Combine(row, noise, row, 1, truth)
			truths, rows, noises = append(truths, truth), append(rows, row), append(noises, noise)
		}
		s.Denoise(rows, noises)
		var squaredError float32
		for i, row := range rows {
			kernel.Combine(row, 1/noises[i], row, -1/noises[i], truths[i])
			squaredError += linalg.Dot(row, row) / float32(area*c.rows)
		}
		if !(squaredError < c.bound) {
			t.Errorf("%s: the mean squared error is %v of the noise's, want less than %v", name, squaredError, c.bound)
		}
	}
}

func TestExactRowsStayAsTheyAre(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	want := slices.Concat(normals(r, 2*area), make([]float32, area))
	got := slices.Clone(want)
	square().Denoise(slices.Collect(slices.Chunk(got, area)), make([]float32, 3))
	if !slices.EqualFunc(got, want, func(a, b float32) bool { return linalg.Abs(a-b) < 1e-3 }) {
		t.Errorf("got %v, want %v", got, want)
	}
}
