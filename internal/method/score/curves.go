package score

import (
	"fmt"
	"math"

	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/linearmodel"
	"github.com/dploda/dploda/internal/phase/roc"
	"github.com/dploda/dploda/internal/phase/section"
)

// curvesFile keeps the direct classifier's AUCs and sensitivities for the report.
const curvesFile = "private/score-curves.json"

// histogramsOf lays out the histograms of the direct classifier's answers, which end a unit's vector. It is empty for a score without them.
func histogramsOf(r *phase.Run) roc.Histograms {
	if !r.ScoresCurves() {
		return nil
	}
	return linearmodel.LabelsOf(r)
}

func curvesNote(r *phase.Run) string {
	return fmt.Sprintf("for an AUC, a label's value needs roughly %.0f held-out %s with it, and as many without; score.held_out holds out more",
		math.Ceil(histogramsOf(r).UnitsNeeded(budgetOf(r).sigma(r))), r.Counted())
}

// curves is nil without a release, and where the direct classifier's phase has ended without a result.
func (l *learner) curves() (*section.Curves, error) {
	models, err := l.run.ModelsOf(l.classifier)
	if err != nil {
		return nil, err
	}
	_, extension, sigma := l.released()
	if extension == nil || len(l.run.LinearOf(models)) == 0 {
		return nil, nil
	}
	h := histogramsOf(l.run)
	return h.Estimate(extension[len(extension)-h.Dim():], sigma, l.run.Spec.Score.Specificity), nil
}
