// Package teacher reads teacher.safetensors: a linear classifier of a public encoder's features. It gives the images
// of a stored model their soft labels, and may choose public images that take their place.
package teacher

import (
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device/numeric/fmath"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// Teacher holds released values alone.
type Teacher struct {
	Encoder string // the hash of the one whose features it takes
	// Sums has a row for each class: the sum of its images' inputs before they were centred.
	Sums [][]float32
	// Noise is the standard deviation of each value of Sums.
	Noise   float32
	Center  []float32   // of the directions of all images' features
	Weights [][]float32 // a row for each class, over an input
}

// An input is the direction of an image's features and then a constant, which counts images in
// a sum and carries a classifier's bias. Together they have length 1.
const (
	directionLength = 0.96
	constant        = 0.28
)

// clearOfNoise is by how many standard deviations a released value must exceed zero to be
// believed.
const clearOfNoise = 4

// Classes is their number.
func (t *Teacher) Classes() int { return len(t.Weights) }

// Dimensions is the number of features that the teacher takes.
func (t *Teacher) Dimensions() int { return len(t.Center) }

func (t *Teacher) count(class int) float64 { return float64(t.Sums[class][t.Dimensions()]) / constant }

// Knows reports whether a class's released count stands clear of its noise. Of other classes
// the teacher is not asked.
func (t *Teacher) Knows(class int) bool {
	return t.count(class) > clearOfNoise*float64(t.Noise)/constant
}

// input is what the weights multiply.
func (t *Teacher) input(features []float32) []float32 {
	x := append(make([]float32, 0, len(features)+1), features...)
	linalg.Stretch(x, 1)
	for i, c := range t.Center {
		x[i] -= c
	}
	linalg.Stretch(x, directionLength)
	return append(x, constant)
}

// Probabilities returns an image's probability of each class, assuming that all classes which the teacher knows are
// equally frequent; nil if it knows none, or if the features are no numbers. A temperature above 1 flattens them, so
// that they tell a student of the unlikely classes too (Hinton et al. 2015).
func (t *Teacher) Probabilities(features []float32, temperature float64) []float32 {
	x := t.input(features)
	const faintest = -60 // of a score below the best one; fmath.Exp has a range
	scores := make([]float64, t.Classes())
	for k, w := range t.Weights {
		scores[k] = linalg.WideDot(w, x) / temperature
	}
	best, sum := slices.Max(scores), 0.0
	for k, s := range scores {
		scores[k] = 0
		if t.Knows(k) {
			scores[k] = fmath.Exp(max(s-best, faintest))
		}
		sum += scores[k]
	}
	p := make([]float32, len(scores))
	for k, s := range scores {
		p[k] = float32(s / sum)
	}
	if math.IsNaN(float64(p[0])) {
		return nil
	}
	return p
}

// Predict is an image's likeliest class and its probability; -1 where there are no Probabilities.
func (t *Teacher) Predict(features []float32) (class int, probability float32) {
	p := t.Probabilities(features, 1)
	if p == nil {
		return -1, 0
	}
	probability = slices.Max(p)
	return slices.Index(p, probability), probability
}
