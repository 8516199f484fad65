package format3

import (
	"cmp"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/model/draws"
	"github.com/dploda/dploda/model/fmath"
)

// Replicas must agree bit for bit, so every product here is rounded before it is added. That
// rules out gonum, whose results depend on the processor.

func sqrt(x float32) float32 { return float32(math.Sqrt(float64(x))) }
func exp(x float32) float32  { return float32(fmath.Exp(float64(min(max(x, -80), 80)))) }
func abs(x float32) float32  { return math.Float32frombits(math.Float32bits(x) &^ (1 << 31)) }

func dot(a, b []float32) (sum float32) {
	for i, v := range a {
		sum += float32(v * b[i])
	}
	return sum
}

func scale(x []float32, factor float32) {
	for i := range x {
		x[i] *= factor
	}
}

func fill(x []float32, value float32) {
	for i := range x {
		x[i] = value
	}
}

// clip shortens x to a norm, if it is longer.
func clip(x []float32, norm float32) {
	if length := sqrt(dot(x, x)); length > norm {
		scale(x, norm/length)
	}
}

// combine returns the sum of the rows of a matrix, each times its weight.
func combine(matrix, weights []float32) []float32 {
	sum := make([]float32, len(matrix)/len(weights))
	kernel.AddRows(sum, weights, matrix)
	return sum
}

// apply returns a matrix times x.
func apply(matrix, x []float32) []float32 {
	y := make([]float32, len(matrix)/len(x))
	for i := range y {
		y[i] = dot(x, matrix[i*len(x):])
	}
	return y
}

// triangle is the number of values of a packed symmetric matrix of side n: its upper triangle by
// rows, times √2 off the diagonal, so that the L2 norm is the matrix's Frobenius norm.
func triangle(n int) int { return n * (n + 1) / 2 }

// addOuter adds x xᵀ, packed, to dst. Its norm is that of x squared.
func addOuter(dst, x []float32) {
	n := len(x)
	x = append(slices.Clip(x), make([]float32, kernel.Lanes)...)
	for i, v := range x[:n] {
		// The kernel is slow on part of a vector, and the zeros behind x change nothing.
		rest := min((n-i-1+kernel.Lanes-1)/kernel.Lanes*kernel.Lanes, triangle(n-i)-1)
		dst[0] += float32(v * v)
		kernel.AddScaled(dst[1:][:rest], math.Sqrt2*v, x[i+1:][:rest])
		dst = dst[n-i:]
	}
}

// unpack returns the whole matrix of side n.
func unpack(packed []float32, n int) []float32 {
	matrix := make([]float32, n*n)
	for i := range n {
		matrix[i*n+i] = packed[0]
		for j := i + 1; j < n; j++ {
			matrix[i*n+j] = packed[j-i] / math.Sqrt2
			matrix[j*n+i] = matrix[i*n+j]
		}
		packed = packed[n-i:]
	}
	return matrix
}

// eigen returns the eigenvalues of a symmetric matrix, the largest first, and its eigenvectors as
// rows, by the cyclic Jacobi method (Golub and Van Loan, Matrix Computations, section 8.5).
func eigen(matrix []float32, n int) (values, vectors []float32) {
	a, v, spare := slices.Clone(matrix), make([]float32, n*n), make([]float32, n)
	for i := range n {
		v[i*n+i] = 1
	}
	rotate := func(rows []float32, p, q int, c, s float32) {
		x, y := rows[p*n:][:n], rows[q*n:][:n]
		kernel.Combine(spare, c, x, -s, y)
		kernel.Combine(y, s, x, c, y)
		copy(x, spare)
	}
	negligible := 1e-6 * sqrt(dot(a, a)) / float32(n)
	for sweep, rotated := 0, true; rotated && sweep < 30; sweep++ {
		rotated = false
		for p := range n {
			for q := p + 1; q < n; q++ {
				pp, qq, pq := a[p*n+p], a[q*n+q], a[p*n+q]
				if !(abs(pq) > negligible) {
					continue
				}
				rotated = true
				tau := float64(qq-pp) / float64(2*pq)
				t := math.Copysign(1/(math.Abs(tau)+math.Sqrt(1+float64(tau*tau))), tau)
				c := 1 / math.Sqrt(1+float64(t*t))
				rotate(a, p, q, float32(c), float32(t*c))
				rotate(v, p, q, float32(c), float32(t*c))
				a[p*n+p], a[q*n+q], a[p*n+q], a[q*n+p] = pp-float32(float32(t)*pq), qq+float32(float32(t)*pq), 0, 0
				for i := range n {
					a[i*n+p], a[i*n+q] = a[p*n+i], a[q*n+i]
				}
			}
		}
	}
	order := make([]int, n)
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(i, j int) int { return cmp.Compare(a[j*n+j], a[i*n+i]) })
	for _, i := range order {
		values, vectors = append(values, a[i*n+i]), append(vectors, v[i*n:][:n]...)
	}
	return values, vectors
}

// principal is eigen for the largest count eigenvalues, by subspace iteration. None may lie far below
// -floor. It is exact where they stand out, and as good as any among those that do not.
func principal(matrix []float32, n, count int, floor float32) (values, vectors []float32) {
	const iterations, spare = 24, 16
	rank := min(count+spare, n)
	basis := make([]float32, rank*n)
	draws.New(draws.SeedKey(0, "principal")).Stream(0, 0, draws.Init).Normals(basis)
	shift := floor + float32(1e-4*sqrt(dot(matrix, matrix))) + 1e-6 // makes it positive definite
	for range iterations {
		for i := range rank {
			row := basis[i*n:][:n]
			kernel.Combine(row, shift, row, 1, combine(matrix, row))
			for range 2 { // once loses orthogonality in float32
				if i > 0 {
					kernel.AddScaled(row, -1, combine(basis[:i*n], apply(basis[:i*n], row)))
				}
				scale(row, 1/sqrt(dot(row, row)))
			}
		}
	}
	var projected []float32
	for row := range slices.Chunk(basis, n) {
		projected = append(projected, apply(basis, combine(matrix, row))...)
	}
	values, weights := eigen(projected, rank)
	for w := range slices.Chunk(weights[:count*rank], rank) {
		vectors = append(vectors, combine(basis, w)...)
	}
	return values[:count], vectors
}

// shrink returns prior plus what of estimate's difference from it stands out of noise. The noise is
// that of a packed matrix, of deviation sigma in each value; its eigenvalues lie within ±σ√(2n). One
// of λ beyond that edge e is best replaced by √(λ² - e²) (Gavish and Donoho 2017, for Wigner matrices).
func shrink(estimate, prior []float32, n int, sigma float32) []float32 {
	difference, shrunk := make([]float32, n*n), slices.Clone(prior)
	kernel.Combine(difference, 1, estimate, -1, prior)
	values, vectors := eigen(difference, n)
	edge := sigma * sqrt(float32(2*n))
	for k, value := range values {
		kept := float32(math.Copysign(float64(sqrt(max(float32(value*value)-float32(edge*edge), 0))), float64(value)))
		vector := vectors[k*n:][:n]
		for i, v := range vector {
			kernel.AddScaled(shrunk[i*n:][:n], kept*v, vector)
		}
	}
	return shrunk
}
