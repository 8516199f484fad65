// Package linalg is float32 linear algebra whose results have the same bits on every machine, as replicas
// and workers need. That rules out gonum, whose results depend on the processor. Matrices lie by rows.
package linalg

import (
	"cmp"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/device/numeric/fmath"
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
	row := func(i int) []float32 { return matrix[min(i, len(y)-1)*len(x):][:len(x)] }
	for i := 0; i < len(y); i += 3 { // so that the additions of three Dots overlap
		a, b, c := row(i), row(i+1), row(i+2)
		var sumA, sumB, sumC float32
		for j, v := range x {
			sumA += float32(v * a[j])
			sumB += float32(v * b[j])
			sumC += float32(v * c[j])
		}
		copy(y[i:], []float32{sumA, sumB, sumC})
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
	// A row holds the matrix's and an eigenvector, which rotate alike. It is an odd number of cache
	// lines long, so that a column's elements do not evict each other.
	stride := ((2*n+kernel.Lanes-1)/kernel.Lanes | 1) * kernel.Lanes
	a, spare := make([]float32, n*stride), make([]float32, stride)
	row := func(i int) []float32 { return a[i*stride:][:stride] }
	mirror := func(j int) {
		for i, v := range row(j)[:n] {
			a[i*stride+j] = v
		}
	}
	for i := range n {
		copy(row(i), matrix[i*n:][:n])
		row(i)[n+i] = 1
	}
	negligible := 1e-6 * Sqrt(Dot(matrix, matrix)) / float32(n)
	for sweep, rotated := 0, true; rotated && sweep < 30; sweep++ {
		rotated = false
		for p := range n {
			x, changed := row(p), false
			for q := p + 1; q < n; q++ {
				y := row(q)
				pp, qq, pq := x[p], y[q], x[q]
				if !(Abs(pq) > negligible) {
					continue
				}
				rotated, changed = true, true
				tau := float64(qq-pp) / float64(2*pq)
				t := math.Copysign(1/(math.Abs(tau)+math.Sqrt(1+float64(tau*tau))), tau)
				c := 1 / math.Sqrt(1+float64(t*t))
				kernel.Combine(spare, float32(c), x, -float32(t*c), y)
				kernel.Combine(y, float32(t*c), x, float32(c), y)
				copy(x, spare)
				x[p], y[q], x[q], y[p] = pp-float32(float32(t)*pq), qq+float32(float32(t)*pq), 0, 0
				mirror(q)
			}
			if changed { // until now, each rotation overwrote what it made of column p
				mirror(p)
			}
		}
	}
	order := make([]int, n)
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(i, j int) int { return cmp.Compare(row(j)[j], row(i)[i]) })
	for _, i := range order {
		values, vectors = append(values, row(i)[i]), append(vectors, row(i)[n:2*n]...)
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
