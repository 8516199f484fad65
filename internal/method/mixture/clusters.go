package mixture

import (
	"slices"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/clipped"
)

func (f *fit) random() *draws.Stream {
	return draws.New(draws.SeedKey(0, name)).Stream(uint64(f.step), 0, draws.Init)
}

// seedCentroids starts k-means near the classes' means, where every centroid gets images.
func (f *fit) seedCentroids(e clipped.Means) {
	const near, separation = 0.25, 1.5 // in standard deviations; the weight of a class's point beside an image's
	f.setAxes(e)
	copy(f.clusters, f.axes)
	for class, template := range rows(f.templates, f.terms) {
		copy(f.anchors[class*f.latent():], linalg.Scaled(separation, linalg.Apply(f.clusters, f.point(template))))
	}
	random := f.random()
	for k, centroid := range rows(f.centroids, 2*f.latent()) {
		class := k * f.Classes / f.Components
		copy(centroid, f.latentOf(row(f.templates, class, f.terms), class))
		for i, variance := range f.variances[:f.latent()] {
			centroid[i] += float32(near * linalg.Sqrt(variance) * float32(random.Normal()))
		}
	}
	clear(f.offsets) // the components explain what they can first
}

// moveCentroids takes a step of k-means. In the early steps it also moves the centroids with few units, whose means
// would be noise, beside the largest components, which splits these.
func (f *fit) moveCentroids(e clipped.Means) {
	const few, jitter, settling = 0.45, 0.03, 2
	sizes, random, centroids := make([]float32, f.Components), f.random(), rows(f.centroids, 2*f.latent())
	for k, centroid := range centroids {
		shift, noise := e.Mean(k, k+1)
		linalg.JamesStein(shift, make([]float32, len(shift)), noise) // or a small cluster would wander off and die
		linalg.AddScaled(centroid, 1, shift)
		sizes[k] = 1 / noise // in proportion to its units
	}
	bySize, early := argsort(sizes), f.steps[int(f.step)+settling-1].stage == clusterStage
	for i, small := range bySize[:f.Components/4] {
		if c := centroids[small]; early && sizes[small] < few*linalg.Sum(sizes)/float32(f.Components) {
			random.Normals(c)
			linalg.WeightedSum(c, jitter*e.Radius, c, 1, centroids[bySize[f.Components-1-i]])
		}
	}
}

// setShares sets each class's shares of the components. It zeroes the shares that noise explains, since they would put
// another class's images under this label. It then groups the components by their main class, for the covariances.
func (f *fit) setShares(e clipped.Means) {
	memberships, noises := make([][]float32, f.Classes), make([]float32, f.Classes)
	for class := range memberships {
		mean, noise := e.Mean(class, class+1)
		memberships[class], noises[class] = mean[f.terms:], noise
	}
	z := significantZ(memberships, noises)
	for class, m := range memberships {
		shares, least := row(f.shares, class, f.Components), min(z*noises[class], slices.Max(m))
		for k, v := range m {
			if shares[k] = 0; v >= least {
				shares[k] = max(v, 1e-6)
			}
		}
		linalg.Scale(shares, 1/linalg.Sum(shares))
	}
	owners, units := make([]float32, f.Components), make([]float32, f.Classes)
	for k := range owners {
		for class := range units {
			units[class] = max(e.Units(class), 1) * f.shares[class*f.Components+k]
		}
		owners[k] = float32(slices.Index(units, slices.Max(units)))
	}
	for rank, k := range argsort(owners) {
		f.groups[k] = float32(rank * f.Covariances / f.Components)
	}
	for class := range f.search.Shares {
		f.search.Shares[class] = max(e.Units(class), 1)
	}
	linalg.Scale(f.search.Shares, 1/linalg.Sum(f.search.Shares))
}

// significantZ returns the z-score from which a value of the rows is not taken for noise: √(4 + 2·ln(values / values
// above 2σ)). This keeps the false discovery rate near 2 % (Abramovich, Benjamini, Donoho and Johnstone 2006).
func significantZ(rows [][]float32, noises []float32) float32 {
	const denseZ = 2
	var all, large float32
	for i, row := range rows {
		for _, v := range row {
			if all++; v >= denseZ*noises[i] {
				large++
			}
		}
	}
	return linalg.Sqrt(denseZ*denseZ + float32(2*linalg.Log(all/max(large, 1))))
}
