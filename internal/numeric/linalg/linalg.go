// Package linalg is float32 linear algebra whose results have the same bits on every machine, as replicas
// and workers need. That rules out gonum, whose results depend on the processor. Matrices lie by rows.
package linalg

import (
	"cmp"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/model/fmath"
)

// Sqrt is correctly rounded.
func Sqrt(x float32) float32 { return float32(math.Sqrt(float64(x))) }

// Exp is finite and positive for every number.
func Exp(x float32) float32 { return float32(fmath.Exp(float64(min(max(x, -80), 80)))) }

// Abs is the absolute value.
func Abs(x float32) float32 { return math.Float32frombits(math.Float32bits(x) &^ (1 << 31)) }

// Dot sums the products in order. b may be longer than a.
func Dot(a, b []float32) (sum float32) {
	for i, v := range a {
		sum += float32(v * b[i])
	}
	return sum
}

// Scale multiplies x in place.
func Scale(x []float32, factor float32) {
	for i := range x {
		x[i] *= factor
	}
}

// Fill sets all of x.
func Fill(x []float32, value float32) {
	for i := range x {
		x[i] = value
	}
}

// Clip shortens x to a norm, if it is longer.
func Clip(x []float32, norm float32) {
	if length := Sqrt(Dot(x, x)); length > norm {
		Scale(x, norm/length)
	}
}

// Combine returns the sum of the rows of a matrix, each times its weight.
func Combine(matrix, weights []float32) []float32 {
	sum := make([]float32, len(matrix)/len(weights))
	kernel.AddRows(sum, weights, matrix)
	return sum
}

// Apply returns a matrix times x.
func Apply(matrix, x []float32) []float32 {
	y := make([]float32, len(matrix)/len(x))
	for i := range y {
		y[i] = Dot(x, matrix[i*len(x):])
	}
	return y
}

// Triangle is the number of values of a packed symmetric matrix of side n: its upper triangle by
// rows, times √2 off the diagonal, so that the L2 norm is the matrix's Frobenius norm.
func Triangle(n int) int { return n * (n + 1) / 2 }

// AddOuter adds x xᵀ, packed, to dst. Its norm is that of x squared.
func AddOuter(dst, x []float32) {
	n := len(x)
	x = append(slices.Clip(x), make([]float32, kernel.Lanes)...)
	for i, v := range x[:n] {
		// The kernel is slow on part of a vector, and the zeros behind x change nothing.
		rest := min((n-i-1+kernel.Lanes-1)/kernel.Lanes*kernel.Lanes, Triangle(n-i)-1)
		dst[0] += float32(v * v)
		kernel.AddScaled(dst[1:][:rest], math.Sqrt2*v, x[i+1:][:rest])
		dst = dst[n-i:]
	}
}

// Unpack returns the whole matrix of side n.
func Unpack(packed []float32, n int) []float32 {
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

// Eigen returns the eigenvalues of a symmetric matrix, the largest first, and its eigenvectors as
// rows, by the cyclic Jacobi method (Golub and Van Loan, Matrix Computations, section 8.5).
func Eigen(matrix []float32, n int) (values, vectors []float32) {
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
	negligible := 1e-6 * Sqrt(Dot(a, a)) / float32(n)
	for sweep, rotated := 0, true; rotated && sweep < 30; sweep++ {
		rotated = false
		for p := range n {
			for q := p + 1; q < n; q++ {
				pp, qq, pq := a[p*n+p], a[q*n+q], a[p*n+q]
				if !(Abs(pq) > negligible) {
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

// Shrink returns prior plus what of estimate's difference from it stands out of noise. The noise is
// that of a packed matrix, of deviation sigma in each value; its eigenvalues lie within ±σ√(2n). One
// of λ beyond that edge e is best replaced by √(λ² - e²) (Gavish and Donoho 2017, for Wigner matrices).
func Shrink(estimate, prior []float32, n int, sigma float32) []float32 {
	difference, shrunk := make([]float32, n*n), slices.Clone(prior)
	kernel.Combine(difference, 1, estimate, -1, prior)
	values, vectors := Eigen(difference, n)
	edge := sigma * Sqrt(float32(2*n))
	for k, value := range values {
		kept := float32(math.Copysign(float64(Sqrt(max(float32(value*value)-float32(edge*edge), 0))), float64(value)))
		vector := vectors[k*n:][:n]
		for i, v := range vector {
			kernel.AddScaled(shrunk[i*n:][:n], kept*v, vector)
		}
	}
	return shrunk
}
