package linalg

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func normals(seed uint64, n int) []float32 {
	r, x := rand.New(rand.NewPCG(seed, 0)), make([]float32, n)
	for i := range x {
		x[i] = float32(r.NormFloat64())
	}
	return x
}

func near(t *testing.T, what string, got, want []float32) {
	t.Helper()
	if !slices.EqualFunc(got, want, func(a, b float32) bool { return Abs(a-b) <= 1e-4*(1+Abs(b)) }) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func TestSumsAgainstFloat64(t *testing.T) {
	for _, n := range []int{0, 1, 15, 16, 17, 1003} {
		a, longer := normals(1, n), normals(2, n+20)
		var sum, inner, squares float64
		for i, v := range a {
			sum, inner, squares = sum+float64(v), inner+float64(v)*float64(longer[i]), squares+float64(v)*float64(v)
		}
		near(t, "sum, inner product and norm", []float32{Sum(Scaled(3, a)), Inner(a, longer), Norm(a)}, []float32{float32(3 * sum), float32(inner), float32(math.Sqrt(squares))})
	}
	if Norm(make([]float32, 3)) <= 0 {
		t.Error("the norm of zeros cannot divide")
	}
}

func TestMatVecHasTheBitsOfInner(t *testing.T) {
	for _, rows := range []int{1, 6, 13} {
		matrix, x, want := normals(1, rows*48), normals(2, 48), []float32(nil)
		for row := range slices.Chunk(matrix, len(x)) {
			want = append(want, Inner(x, row))
		}
		if got := MatVec(matrix, x); !slices.Equal(got, want) {
			t.Errorf("%v, want %v", got, want)
		}
	}
}

func TestPackingKeepsAnOuterProduct(t *testing.T) {
	for _, n := range []int{1, 5, 19} {
		x, outer := normals(1, n), []float32(nil)
		for _, v := range x {
			outer = append(outer, Scaled(v, x)...)
		}
		packed, added := make([]float32, Triangle(n)), make([]float32, Triangle(n))
		Pack(packed, outer, n)
		AddOuter(added, x)
		near(t, "packed", added, packed)
		near(t, "unpacked", Unpack(packed, n), outer)
	}
}

func TestSquaredEigenvaluesSquareAMatrix(t *testing.T) {
	const n = 19
	matrix, squared := Unpack(normals(1, Triangle(n)), n), []float32(nil)
	for row := range slices.Chunk(matrix, n) {
		squared = append(squared, Apply(matrix, row)...)
	}
	near(t, "the square", MapEigenvalues(matrix, n, func(v float32) float32 { return v * v }), squared)
}

func TestJamesStein(t *testing.T) {
	prior := []float32{1, 1}
	for sigma, want := range map[float32][]float32{0: {4, 5}, 2.5: {2.5, 3}, 9: prior} {
		estimate, same := []float32{4, 5}, slices.Clone(prior)
		JamesStein(estimate, prior, sigma)
		JamesStein(same, prior, sigma)
		near(t, "shrunk", estimate, want)
		near(t, "the prior itself", same, prior)
	}
}
