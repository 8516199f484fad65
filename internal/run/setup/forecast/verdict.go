package forecast

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runplan"
)

// Verdicts on the noise at an ε, as JSON has them. They say nothing of how the images will look.
const (
	Good       = "good"
	Weak       = "weak"
	Noisy      = "noise exceeds signal"
	Impossible = "impossible"
)

// Label is a verdict in words for people.
func Label(verdict string) string {
	return map[string]string{Good: "little noise", Weak: "much noise", Noisy: "WARNING"}[verdict]
}

const (
	// Without a mixture, the noise-to-signal ratio of a step up to which there is little noise, and above which plan warns.
	// Source: runs with known accuracy.
	goodStepNoise, MaxStepNoise = 0.5, 1.0
	// The same over the whole run. Source: runs with known accuracy.
	goodRunNoise, MaxRunNoise = 0.03, 0.1
)

// Judge is the verdict on a calibrated plan whose DP-SGD has noise n, with a sentence of advice.
func Judge(r *runplan.Plan, n Noise) (verdict, advice string) {
	if signal := classSignal(r); signal > 0 {
		return judgeClasses(r, signal)
	}
	return judgeNoise(r, n)
}

// judgeNoise compares the noise with the signal, and says in a sentence what to do:
// first what no setting can mend, then what the batch can.
func judgeNoise(r *runplan.Plan, n Noise) (verdict, advice string) {
	epsilon, batch, nominal := r.Spec.Privacy.Epsilon, r.Spec.Finetune.Batch, r.Spec.Nominal()
	needed := func() int { return unitsNeeded(r, n.Least/goodRunNoise) }
	surer := "take a larger finetune.batch and fewer finetune.steps"
	if 2*batch > nominal { // the batch is as large as it can be
		surer = "take fewer finetune.steps"
	}
	nearer := fmt.Sprintf("a larger finetune.batch or more finetune.steps bring the run's noise/signal nearer to the lowest possible, %.2g", n.Least)
	switch {
	case n.Least > MaxRunNoise, n.Run > MaxRunNoise && batch >= nominal:
		return Noisy, fmt.Sprintf("%s are too few for ε %g, with any batch size and number of steps: the noise exceeds what they can teach; you need about %s, or a larger ε",
			r.Units(nominal), epsilon, terminal.Grouped(needed()))
	case n.Step > MaxStepNoise:
		return Noisy, fmt.Sprintf("the noise of a step exceeds the largest signal that a batch of %d can have; %s", batch, surer)
	case n.Run > MaxRunNoise:
		return Noisy, "the noise over the run exceeds what the images can teach; " + nearer
	case n.Least > goodRunNoise && r.Generative == nil:
		return Weak, fmt.Sprintf("the noise will cost accuracy: at ε %g you need about %s for the noise to be small, with any batch size and number of steps", epsilon, r.Units(needed()))
	case n.Least > goodRunNoise:
		return Weak, fmt.Sprintf("expect coarse images: at ε %g you need about %s for the noise to be small, with any batch size and number of steps", epsilon, r.Units(needed()))
	case n.Step > goodStepNoise:
		return Weak, "the noise of a step is more than half of the largest signal; " + surer
	case n.Run > goodRunNoise:
		return Weak, "the same ε can teach more: " + nearer
	}
	return Good, "the noise is small beside the signal" + unknowable
}

// unknowable ends a verdict that could be taken for a promise.
const unknowable = ". The synthetic images may still lack small details, such as lesions or lettering"

// The effective size of a class below which plan warns, and from which there is little noise.
// Source: the accuracy against units of tools/suite.py.
const minSignal, goodSignal = 50, 200

// judgeClasses applies to a direct linear classifier, and where a phase before DP-SGD gives the images their classes.
// DP-SGD then only refines them, and gains even under much noise.
func judgeClasses(r *runplan.Plan, signal float64) (verdict, advice string) {
	epsilon, nominal := r.Spec.Privacy.Epsilon, r.Spec.Nominal()
	needed := func(least float64) string { return r.Units(unitsNeeded(r, least/signal)) }
	weak, caveat := "expect coarse images, from which a classifier learns less", unknowable
	if r.Generative == nil {
		weak, caveat = "the noise will cost accuracy", ""
	}
	switch signalVerdict(signal) {
	case Noisy:
		return Noisy, fmt.Sprintf("%s are too few for ε %g: the noise will hide most of what tells their classes apart; you need about %s, fewer classes, or a larger ε",
			r.Units(nominal), epsilon, needed(minSignal))
	case Weak:
		return Weak, fmt.Sprintf("%s: at ε %g you need about %s for the noise to be small", weak, epsilon, needed(goodSignal))
	}
	return Good, "expect little privacy noise, though smaller classes get more" + caveat
}

// JudgeClass is the verdict on a class of so many units. It is empty where no phase forecasts by class, and in a joint run.
func JudgeClass(r *runplan.Plan, units float64) (verdict, advice string) {
	perUnit := classSignal(r) * float64(len(r.Classes)) / float64(r.Spec.Data.NominalSize)
	if perUnit == 0 || r.Spec.Sites != nil { // a site knows only its own part of a class
		return "", ""
	}
	switch signalVerdict(perUnit * units) {
	case Noisy:
		return Noisy, fmt.Sprintf("the noise will hide most of what sets this class apart; a class needs about %s, so merge this class with another, or take a larger ε", r.Units(roundUp(minSignal/perUnit)))
	case Weak:
		return Weak, fmt.Sprintf("expect poorer results for this class; a class needs about %s for the noise to be small", r.Units(roundUp(goodSignal/perUnit)))
	}
	return Good, "every class has enough data for this ε"
}

func signalVerdict(signal float64) string {
	switch {
	case signal < minSignal:
		return Noisy
	case signal < goodSignal:
		return Weak
	}
	return Good
}

// unitsNeeded is the size of a data set that gives training factor times as many units. It includes those that are held out.
func unitsNeeded(r *runplan.Plan, factor float64) int {
	return roundUp(float64(r.Spec.Nominal()+r.Spec.NominalHeldOut()) * factor)
}

// roundUp keeps two digits.
func roundUp(x float64) int {
	unit := math.Pow(10, math.Floor(math.Log10(x))-1)
	return int(math.Ceil(x/unit) * unit)
}

// MinPerClass is how many images a class should have at least.
const MinPerClass = 100

// ConsiderDirect is for whoever is about to make images.
const ConsiderDirect = "If a classifier is all you need, 'dploda init --method direct' trains one without making images, in a fraction of the time (docs/evaluation.md#the-direct-classifier)."

// classSignal returns the ClassSignal of the phase that decides what the images show, or 0 if DP-SGD decides that.
func classSignal(r *runplan.Plan) (signal float64) {
	for _, p := range r.Phases {
		signal = max(signal, p.Forecast().ClassSignal)
	}
	return signal
}

// ExceedsSignal reports whether the noise of a plan exceeds what the declared units can teach.
func ExceedsSignal(r *runplan.Plan) bool {
	if signal := classSignal(r); signal > 0 {
		return signal < minSignal
	}
	n := NoiseOf(r.Training(), r.Spec.Finetune.Beta1)
	return n.Step > MaxStepNoise || n.Run > MaxRunNoise
}

// RefusedForNoise reports whether a new run of a plan stops because its noise exceeds its signal.
func RefusedForNoise(r *runplan.Plan) bool {
	data := r.Spec.Data
	return !data.Public && !data.Drawn() && !slices.Contains(data.SkipChecks, config.CheckNoise) && ExceedsSignal(r)
}

// Cautions are sentences for whoever is about to spend the budget.
func Cautions(r *runplan.Plan) (list []string) {
	if ExceedsSignal(r) {
		list = append(list, fmt.Sprintf(Hopeless, r.Spec.Privacy.Epsilon))
	}
	list = append(list, r.Notes()...)
	odd := func(name string) bool { return strings.Trim(name, "“”„‘’,;") != name }
	if i := slices.IndexFunc(r.Spec.Data.ClassNames, odd); i >= 0 {
		list = append(list, fmt.Sprintf(oddName, r.Spec.Data.ClassNames[i]))
	}
	return append(list, r.Base.Notes...)
}

const oddName = "WARNING: the class name %s includes its punctuation, and will be published like that. In data.class_names, use only plain quotation marks, and put no comma after a name that is on a line of its own"

// Hopeless is the warning of a config whose noise exceeds its signal, for its ε.
const Hopeless = "WARNING: at ε %g the noise of this config exceeds what the images can teach: " +
	"'dploda plan' says what would help. A new run on private images stops unless data.skip_checks lists the check 'noise'"
