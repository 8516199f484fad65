package score

import (
	"fmt"
	"math"

	"github.com/dploda/dploda/internal/phase"
)

// labelsFile keeps the attributes' rows for the report.
const labelsFile = "private/score-labels.json"

// labelsNorm is the norm of the attributes' histograms, which follow the class's counts of norm 1. Source: just below
// √3, so that both have a norm of 2.
const labelsNorm = 1.732

// unitsForALabel is how many must have its rarer value for an AUC of 0.9 to show nine times in ten, if the rarest
// synthetic row has half of all findings.
func unitsForALabel(r *phase.Run, sigma float64) float64 {
	const perSigma, withoutNoise = 7, 8
	return perSigma*sigma/labelsNorm*math.Sqrt(float64((r.Attributes.Indicators()-len(r.Attributes)+1)*len(r.Classes))/2) + withoutNoise
}

func labelsNote(r *phase.Run) string {
	return fmt.Sprintf("to tell that the images carry a label, the score needs roughly %.0f held-out %s with its rarer value, and more if it is faint",
		phase.TwoDigitsUp(unitsForALabel(r, budgetOf(r).sigma(r))), r.Counted())
}
