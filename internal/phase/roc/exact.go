package roc

import (
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/phase/linearmodel"
	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/internal/phase/task"
)

// Exact returns the figures of each value, without bins or noise. probabilities is [answer][label][value], and truth has
// each answer's true values. The result is as private as the images.
func Exact(labels []linearmodel.Label, probabilities [][][]float32, truth []attributes.Row, specificity float64) *section.Curves {
	curves := &section.Curves{Specificity: specificity, Exact: true}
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

// OfStudies is Exact for a classifier's answers for some studies of a labelled data set.
func OfStudies(labels []linearmodel.Label, d dataset.Dataset, studies []dataset.Study, answers []task.Answer, specificity float64) *section.Curves {
	var probabilities [][][]float32
	var truth []attributes.Row
	further := dataset.AttributesOf(d)
	for i, study := range studies {
		var row attributes.Row
		image := int(study.Images[0])
		if len(d.Classes()) > 1 {
			row = append(row, int16(d.Label(image)))
		}
		if further != nil {
			row = append(row, further(image)...)
		}
		truth = append(truth, row)
		probabilities = append(probabilities, answers[i].Probabilities)
	}
	return Exact(labels, probabilities, truth, specificity)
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
