package score

import (
	"fmt"

	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/segmenter"
)

// regionsFile keeps the Dice for the report.
const regionsFile = "private/score-regions.json"

func regionsNote(r *phase.Run) string {
	return fmt.Sprintf("to tell a gain in Dice of %g over a fixed mask, the score needs roughly %.0f held-out %s that have a region",
		segmenter.ClearGain, phase.TwoDigitsUp(segmenter.For(r).UnitsNeeded(budgetOf(r).sigma(r))), r.Counted())
}
