package preflight

import (
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/runplan"
	"github.com/dploda/dploda/internal/setup/forecast"
)

// CheckCapacity refuses more units than the plan's steps have room for. It cannot be skipped.
func (d Data) CheckCapacity(r *runplan.Plan) error {
	training, heldOut := r.Split(d.Images, d.Units)
	if most, mostHeldOut := r.Capacity(); training.Len() > most || heldOut != nil && heldOut.Len() > mostHeldOut {
		return fmt.Errorf("there are far more %ss than data.nominal_size declares, and the run has room for %s: declare about how many there are", r.LedgerUnit(), r.Units(most+mostHeldOut))
	}
	return nil
}

// JudgeSmallestClass is the verdict on the noise in the smallest class that has images, and a
// sentence that says it. Both are empty where no phase of the plan forecasts by class.
func (d Data) JudgeSmallestClass(r *runplan.Plan) (verdict, sentence string) {
	if len(d.Config.Attributes) > 0 && d.Config.Table.Label == "" { // the one class is no label
		return "", ""
	}
	_, weights := d.classSizes()
	least := slices.Min(slices.DeleteFunc(slices.Clone(weights), func(w float64) bool { return w == 0 }))
	verdict, advice := forecast.JudgeClass(r, least)
	if verdict == "" {
		return "", ""
	}
	return verdict, fmt.Sprintf("the smallest class, %q, counts as %.0f %s; at ε %g: %s: %s",
		d.Images.Classes()[slices.Index(weights, least)], least, r.Counted(), r.Spec.Privacy.Epsilon, forecast.Label(verdict), advice)
}
