// Package roc measures how well a classifier's probabilities tell each value of a label from the others: by the area
// under the ROC curve (AUC), and by the sensitivity at a specificity. The figures come from noised histograms of private
// units, or exactly from a recipient's own images.
package roc

import (
	"math"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/phase/linearmodel"
	"github.com/dploda/dploda/internal/phase/section"
)

// edges part the bins of a value's odds, which are 1 where the classifier finds all values equally likely. More bins
// would have fewer ties, and more noise. Source: nine in ten odds that 'dploda classify --json' gave for blood
// cells and lung nodules, at ε = 1 and 8, lay between e⁻¹² and e¹⁰, and those near the thresholds between e⁻² and e³.
var edges = [...]float32{1. / 400, 1. / 50, 1. / 12, 1 / 3.3, 1, 3.3, 12, 50, 400}

const bins = len(edges) + 1

// Norm is the greatest Euclidean norm of what Histograms.Add adds for a weight of 1.
const Norm = 1

// Histograms lays out, for each label, the counts of answers by the odds that they give a value. A label has a pair of
// histograms for each value: first that of the studies without the value, and then that of those with it. A label of two
// values needs the pair of its second value alone.
type Histograms []linearmodel.Label

// paired returns the first of a label's values that has a pair of histograms.
func paired(l linearmodel.Label) int {
	if len(l.Values) == 2 {
		return 1
	}
	return 0
}

// reported returns the first of a label's values that gets figures. Those of a no say nothing that the yes does not.
func reported(l linearmodel.Label) int {
	if len(l.Values) == 2 && slices.Contains(attributes.Spellings, [2]string{strings.ToLower(l.Values[0]), strings.ToLower(l.Values[1])}) {
		return 1
	}
	return 0
}

// Dim is the number of bins in all.
func (h Histograms) Dim() int {
	dim := 0
	for _, l := range h {
		dim += 2 * bins * (len(l.Values) - paired(l))
	}
	return dim
}

// weights returns what an answer counts in the histogram of its own value, and in that of each other value. Their squares
// add up to the label's part of Norm², and all labels have equal parts.
//
// Source: with k other values of equal frequency, the AUC's noise is least if the own value gets √k times the part of all others.
func (h Histograms) weights(l linearmodel.Label) (with, without float32) {
	part := Norm * Norm / float32(len(h))
	if len(l.Values) == 2 {
		return linalg.Sqrt(part), linalg.Sqrt(part)
	}
	others := float32(len(l.Values) - 1)
	root := linalg.Sqrt(others)
	return linalg.Sqrt(part * root / (1 + root)), linalg.Sqrt(part / (1 + root) / others)
}

// UnitsNeeded is how many units must have a value for it to get figures under noise of sigma, in the label that needs most.
func (h Histograms) UnitsNeeded(sigma float64) float64 {
	var most float64
	for _, l := range h {
		with, _ := h.weights(l)
		most = max(most, leastDeviations*sigma*math.Sqrt(float64(bins))/float64(with))
	}
	return most
}

// Add counts one answer, which has the probabilities of each label's values. A label whose true value is unknown adds nothing.
func (h Histograms) Add(dst []float32, weight float32, probabilities [][]float32, truth attributes.Row) {
	for j, l := range h {
		with, without := h.weights(l)
		for value := paired(l); value < len(l.Values); value++ {
			p := probabilities[j][value]
			bin, _ := slices.BinarySearch(edges[:], float32(len(l.Values)-1)*p/(1-p))
			switch int(truth[j]) {
			case attributes.Unknown:
			case value:
				dst[bins+bin] += float32(weight * with)
			default:
				dst[bin] += float32(weight * without)
			}
			dst = dst[2*bins:]
		}
	}
}

// Estimate returns the figures of each value, from a sum of what Add adds that has noise of sigma in each bin.
func (h Histograms) Estimate(sum []float64, sigma, specificity float64) *section.Curves {
	curves := &section.Curves{Specificity: specificity}
	for _, l := range h {
		with, without := h.weights(l)
		for value := paired(l); value < len(l.Values); value++ {
			c := curve{
				negatives: unweighted(sum[:bins], sigma, without),
				positives: unweighted(sum[bins:2*bins], sigma, with),
				binned:    true,
			}
			if value == paired(l) && value > reported(l) {
				curves.Rows = append(curves.Rows, c.mirrored().row(l.Name, l.Values[0], specificity))
			}
			curves.Rows = append(curves.Rows, c.row(l.Name, l.Values[value], specificity))
			sum = sum[2*bins:]
		}
	}
	return curves
}

func unweighted(sum []float64, sigma float64, weight float32) histogram {
	h := histogram{noise: sigma / float64(weight)}
	for _, v := range sum {
		h.counts = append(h.counts, v/float64(weight))
	}
	return h
}
