package roc

import (
	"slices"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/phase/linearmodel"
	"github.com/dploda/dploda/internal/phase/section"
)

// Exact returns the figures of each value, without bins or noise. probabilities is [answer][label][value], and truth has
// each answer's true values. The result is as private as the images.
func Exact(labels []linearmodel.Label, probabilities [][][]float32, truth []attributes.Row, specificity float64) *section.Curves {
	curves := &section.Curves{Specificity: specificity}
	for j, l := range labels {
		for value := reported(l); value < len(l.Values); value++ {
			var with, without []float32
			for i, row := range truth {
				switch int(row[j]) {
				case attributes.Unknown:
				case value:
					with = append(with, probabilities[i][j][value])
				default:
					without = append(without, probabilities[i][j][value])
				}
			}
			scores := slices.Compact(slices.Sorted(slices.Values(slices.Concat(with, without))))
			c := curve{negatives: tally(without, scores), positives: tally(with, scores)}
			row := c.row(l.Name, l.Values[value], specificity)
			if first := slices.Index(c.found(specificity), 1); row.Sensitivity != nil && first >= 0 {
				row.Threshold = &scores[first]
			}
			curves.Rows = append(curves.Rows, row)
		}
	}
	return curves
}

// tally counts how often each of the sorted scores occurs.
func tally(given, scores []float32) histogram {
	h := histogram{counts: make([]float64, len(scores))}
	for _, score := range given {
		i, _ := slices.BinarySearch(scores, score)
		h.counts[i]++
	}
	return h
}
