package teacher

import (
	"cmp"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// Choice is what a teacher makes of public images.
type Choice struct {
	// ByClass are the images whose likeliest class it is, the surest first; none where they
	// would be fewer than leastChosen.
	ByClass [][]int
	// Likeness says how far the mean features of a class's chosen images go from those of all
	// public images, 0, towards those of its private images, 1. Larger classes count more. It
	// is 0 where the private means drown in their noise.
	Likeness float64
}

// leastChosen is how many images it takes to stand for a class.
const leastChosen = 10

// Choose sorts public images into the classes by their features.
func (t *Teacher) Choose(features [][]float32) Choice {
	byClass, sure := make([][]int, t.Classes()), make([]float32, len(features))
	for i, f := range features {
		var class int
		if class, sure[i] = t.Predict(f); class >= 0 {
			byClass[class] = append(byClass[class], i)
		}
	}
	for k, ids := range byClass {
		slices.SortStableFunc(ids, func(a, b int) int { return cmp.Compare(sure[b], sure[a]) })
		if len(ids) < leastChosen {
			byClass[k] = nil
		}
	}
	return Choice{byClass, t.likeness(features, byClass)}
}

// likeness is Σ n²·⟨μ, ν⟩ / Σ n²·‖μ‖² over the known classes, with count n, private mean μ and
// the chosen images' mean ν. The noise's expected part is taken out of the divisor.
func (t *Teacher) likeness(features [][]float32, byClass [][]int) float64 {
	along, square, known := 0.0, 0.0, 0
	for k, ids := range byClass {
		if !t.Knows(k) {
			continue
		}
		private, chosen := t.Sums[k][:t.Dimensions()], make([]float32, t.Dimensions())
		for _, id := range ids {
			direction := slices.Clone(features[id])
			stretch(direction, directionLength)
			kernel.AddScaled(chosen, float32(t.count(k)/float64(len(ids))), direction)
		}
		along, square, known = along+dot(private, chosen), square+dot(private, private), known+1
	}
	noise := t.noiseSquare(known)
	// A χ² of n degrees of freedom deviates by √(2/n) of its mean.
	if known == 0 || square-noise <= clearOfNoise*noise*math.Sqrt(2/float64(known*t.Dimensions())) {
		return 0
	}
	return along / (square - noise)
}
