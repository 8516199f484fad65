package preflight

import (
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/setup/forecast"
)

// CheckCapacity refuses more units than the plan's steps have room for. It cannot be skipped.
func (d Data) CheckCapacity(r *runplan.Plan) error {
	training, heldOut := r.Split(d.Images, d.Units)
	if most, mostHeldOut := r.Capacity(); training.Len() > most || heldOut != nil && heldOut.Len() > mostHeldOut {
		return problem.ManyUnits.Errorf("there are far more %ss than data.nominal_size declares, and the run has room for %s: declare about how many there are", r.LedgerUnit(), r.Units(most+mostHeldOut))
	}
	return nil
}

// CheckNoise returns a problem.List if a plan's noise exceeds its signal, unless the config overrules that. It needs
// no image.
func CheckNoise(r *runplan.Plan) error {
	if !forecast.RefusedForNoise(r) {
		return nil
	}
	return problem.List{*noiseProblem(tooMuchNoise, "")}
}

const tooMuchNoise = "the noise exceeds what the images can teach"

func noiseProblem(cause, evidence string) *problem.Problem {
	return &problem.Problem{
		Check:    config.CheckNoise,
		Cause:    cause + ", and the budget would be spent all the same",
		Evidence: evidence,
		Remedy:   "take a larger privacy.epsilon, more units or fewer classes; 'dploda plan' says what would help",
		Settings: problem.Keys("privacy.epsilon"),
	}
}

// Noise finds that the noise exceeds the signal: by the declared size, or in half of the classes as they are. A rare
// class among sound ones refuses no run, since every finished run would then prove how large each class is.
func (d Data) Noise() *problem.Problem {
	if d.Plan == nil || d.Config.Public || slices.Contains(d.Config.SkipChecks, config.CheckNoise) {
		return nil // the run warns by forecast.Cautions and JudgeSmallestClass
	}
	if forecast.RefusedForNoise(d.Plan) {
		return noiseProblem(tooMuchNoise, "")
	}
	folder, _ := d.wholeFolder() // in a cohort, one unit of a rare class would move the median
	_, weights := folder.classSizes()
	weights = slices.DeleteFunc(weights, func(w float64) bool { return w == 0 })
	slices.Sort(weights)
	median := weights[(len(weights)-1)/2] * float64(d.Units.Len()) / float64(folder.Units.Len())
	if verdict, advice := forecast.JudgeClass(d.Plan, median); verdict == forecast.Noisy {
		return noiseProblem("the noise exceeds what half of the classes can teach",
			fmt.Sprintf("the median class has %s; %s", classSize(d.Plan, median), advice))
	}
	return nil
}

// JudgeSmallestClass returns the verdict on the noise in the smallest class that has images, and a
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
	return verdict, fmt.Sprintf("the smallest class, %q, has %s; with a privacy budget of ε %g, the verdict is: %s (%s)",
		d.Images.Classes()[slices.Index(weights, least)], classSize(r, least), r.Spec.Privacy.Epsilon, forecast.Label(verdict), advice)
}

// classSize says a class's weight in words. A unit with images of several classes is divided among them.
func classSize(r *runplan.Plan, weight float64) string {
	text := fmt.Sprintf("%.0f %s", weight, r.Counted())
	if r.Spec.Data.Grouped() {
		text += ", where a unit with several classes counts partly toward each"
	}
	return text
}
