package labelprobe

import (
	"context"
	"errors"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"
	"gonum.org/v1/gonum/mat"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/nn/draws"
)

const (
	maxImages    = 20_000 // their features take 69 MB
	permutations = 19     // for a test at 5 %
	// ridge is the penalty on standardised features. A tenth of it does as well on real blood cells,
	// but the scores then shift more between synthetic and real images.
	ridge = float64(dimensions)
)

// Fit returns the file of a probe. It is a ridge regression on the deviations from the class means,
// so it learns nothing of what the class alone tells. No row has an unknown value.
func (s Spec) Fit(ctx context.Context, images dataset.Dataset, row func(image int) attributes.Row) ([]byte, error) {
	p, n := s.empty(), min(images.Len(), maxImages)
	x, y, rows, sizes := make([][]float32, n), make([][]float32, n), make([]attributes.Row, n), make([]float32, s.Classes)
	members := make([][]int, s.Classes)
	var g errgroup.Group
	g.SetLimit(runtime.GOMAXPROCS(0))
	for i := 0; i < n && ctx.Err() == nil; i++ {
		k := images.Label(i)
		sizes[k], members[k] = sizes[k]+1, append(members[k], i)
		g.Go(func() error {
			x[i], y[i], rows[i] = p.features(images.Image(i)), make([]float32, len(p.targets)), row(i)
			for t, target := range p.targets {
				y[i][t] = float32(target.outcome(rows[i]))
			}
			return nil
		})
	}
	if err := errors.Join(g.Wait(), ctx.Err()); err != nil {
		return nil, err
	}
	means, frequencies := centre(x, dimensions, images.Label, sizes), centre(y, len(p.targets), images.Label, sizes)
	if err := p.regress(ctx, x, y, members); err != nil {
		return nil, err
	}
	for k, size := range sizes {
		copy(p.offsets[k*len(p.targets):], linalg.MatVec(p.weights, means[k]))
		for t, f := range frequencies[k] {
			p.frequencies[k*len(p.targets)+t] = (float32(f*size) + 0.5) / (size + 1) // Jeffreys' prior
		}
	}
	linalg.Fill(p.norms, linalg.Sqrt(0.5)) // of a single even label, for a class without images
	for i, r := range rows {
		k := images.Label(i)
		p.norms[k] = max(p.norms[k], p.rowNorm(k, r))
	}
	return safetensors.Encode(p.tensors(), map[string]string{"format": format})
}

// centre subtracts the class means from the rows, and returns the means.
func centre(rows [][]float32, width int, class func(int) int, sizes []float32) [][]float32 {
	means := slices.Collect(slices.Chunk(make([]float32, len(sizes)*width), width))
	for i, r := range rows {
		linalg.AddScaled(means[class(i)], 1, r)
	}
	for k, mean := range means {
		for j := range mean {
			mean[j] /= max(sizes[k], 1)
		}
	}
	for i, r := range rows {
		linalg.AddScaled(r, -1, means[class(i)])
	}
	return means
}

// regress sets the weights. They are zero for an attribute that fails a permutation test within the classes,
// since even a random direction can separate real images in which a label is plain to see.
func (p *Probe) regress(ctx context.Context, x, y [][]float32, classes [][]int) error {
	const minVariance = 1e-6 // of a feature, so that a constant one gets no weight
	gram, n := crossProduct(x, x, dimensions), float64(len(x)+1)
	penalised := mat.NewSymDense(dimensions, slices.Clone(gram.RawMatrix().Data))
	for j := range dimensions {
		penalised.SetSym(j, j, gram.At(j, j)+ridge*(gram.At(j, j)/n+minVariance))
	}
	var factors mat.Cholesky
	if !factors.Factorize(penalised) {
		return errors.New("the label probe's regression is singular")
	}
	var inverse mat.SymDense
	if err := factors.InverseTo(&inverse); err != nil {
		return err
	}
	dense := mat.DenseCopyOf(&inverse) // whose products are vectorised
	solution, explained := p.solve(dense, x, y)
	byChance, shuffled := make([]float64, len(p.Schema)), make([][]float32, len(y))
	random := draws.New(draws.SeedKey(0, "label probe")).Stream(0, 0, draws.Shuffle)
	for round := 0; round < permutations && ctx.Err() == nil; round++ {
		for _, members := range classes {
			for to, from := range random.Perm(len(members)) {
				shuffled[members[to]] = y[members[from]]
			}
		}
		_, sums := p.solve(dense, x, shuffled)
		for j, sum := range sums {
			byChance[j] = max(byChance[j], sum)
		}
	}
	for t, target := range p.targets {
		if explained[target.attribute] <= byChance[target.attribute] {
			continue
		}
		w := solution.RowView(t)
		deviation := linalg.Sqrt(max(float32(mat.Inner(w, gram, w)/n), 1e-12))
		for j := range dimensions {
			p.weightsOf(t)[j] = float32(w.AtVec(j)) / deviation
		}
	}
	return ctx.Err()
}

// solve returns each target's coefficients, and each attribute's explained sum of squares.
func (p *Probe) solve(inverse *mat.Dense, x, y [][]float32) (solution *mat.Dense, explained []float64) {
	solution, explained = new(mat.Dense), make([]float64, len(p.Schema))
	products := crossProduct(y, x, len(p.targets))
	solution.Mul(products, inverse)
	for t, target := range p.targets {
		explained[target.attribute] += mat.Dot(solution.RowView(t), products.RowView(t))
	}
	return solution, explained
}

// crossProduct returns aᵀx. columns is the width of a.
func crossProduct(a, x [][]float32, columns int) *mat.Dense {
	const block = 64 // rows of x that stay in the cache
	product, sum, column := mat.NewDense(columns, dimensions, nil), make([]float32, dimensions), make([]float32, block)
	var rows []float32
	for from := 0; from < len(x); from += block {
		to := min(from+block, len(x))
		rows = rows[:0]
		for _, r := range x[from:to] {
			rows = append(rows, r...)
		}
		for j := range columns {
			for i, r := range a[from:to] {
				column[i] = r[j]
			}
			clear(sum)
			linalg.AddRows(sum, column[:to-from], rows)
			total := product.RawRowView(j)
			for i, v := range sum {
				total[i] += float64(v)
			}
		}
	}
	return product
}
