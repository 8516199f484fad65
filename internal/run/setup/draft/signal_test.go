package draft

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/setup/forecast"
	"github.com/dploda/dploda/internal/testkit/familytest"
)

// draftedPlan is what a run makes of the text that init writes.
func draftedPlan(t *testing.T, o Options) (*Draft, *runplan.Plan) {
	t.Helper()
	o.SkipChecks, o.Epsilon = "nominal_size", 10
	d, err := New(t.Context(), twoClasses(t), o)
	must(t, err)
	spec, err := config.ParseRun("run.yaml", d.Content, nil)
	must(t, err)
	spec, err = Tune(spec, spec.Base)
	must(t, err)
	r, err := runplan.Resolve(spec)
	must(t, err)
	return d, r
}

func TestInitWritesWhatARunAcceptsOrSaysHowManyUnitsWould(t *testing.T) {
	t.Parallel()
	if _, r := draftedPlan(t, Options{Method: methodLoDA, Nominal: 1000}); forecast.RefusedForNoise(r) || r.Spec.Finetune.Steps < 100 {
		t.Errorf("1,000 images are refused, or get few steps:\n%s", r.Spec.Resolved())
	}
	_, r := draftedPlan(t, Options{Method: methodLoDA, Nominal: 60})
	noise := forecast.NoiseOf(r.Training(), 0)
	var err error
	noise.Least, err = forecast.MinNoise(r)
	must(t, err)
	_, advice := forecast.Judge(r, noise)
	needed := regexp.MustCompile(`you need about ([\d,]+)`).FindStringSubmatch(advice)
	if !forecast.RefusedForNoise(r) || needed == nil {
		t.Fatalf("of 60 images it says: %s", advice)
	}
	units, err := strconv.Atoi(strings.ReplaceAll(needed[1], ",", ""))
	must(t, err)
	if _, r := draftedPlan(t, Options{Method: methodLoDA, Nominal: units}); forecast.RefusedForNoise(r) {
		t.Errorf("the %d images that it asks for are refused too", units)
	}
}

// The forecast and the verdict on a class ask for the same data set, although some units are held out.
func TestTheForecastAgreesWithTheVerdictOnAClass(t *testing.T) {
	t.Parallel()
	_, r := draftedPlan(t, Options{Nominal: 400})
	if r.Spec.NominalHeldOut() == 0 {
		t.Fatal("no unit is held out")
	}
	_, advice := forecast.Judge(r, forecast.Noise{})
	needed := regexp.MustCompile(`you need about (\d+)`).FindStringSubmatch(advice)
	if needed == nil {
		t.Fatalf("of 400 images it says: %s", advice)
	}
	units, err := strconv.Atoi(needed[1])
	must(t, err)
	if verdict, ofClass := forecast.JudgeClass(r, float64(units)/2); verdict != forecast.Good {
		t.Errorf("%s, but with half of them in a class: %s", advice, ofClass)
	}
}

// With fewer layers the noise would be small enough, but the run would spend ε and learn no class.
func TestATextToImageBaseKeepsItsAttentionHoweverFewTheUnits(t *testing.T) {
	t.Parallel()
	_, r := draftedPlan(t, Options{Method: methodLoDA, Nominal: 60, Base: familytest.StableDiffusion(t)})
	if !slices.Contains(r.Spec.Adapter.Targets, "attention") || !forecast.RefusedForNoise(r) {
		t.Errorf("60 images are accepted, or attention is not adapted:\n%s", r.Spec.Resolved())
	}
}

func TestInitWritesADirectClassifier(t *testing.T) {
	t.Parallel()
	d, r := draftedPlan(t, Options{Method: methodDirect, Nominal: 20_000})
	s, next := r.Spec, d.Next("run.yaml", forecast.Row{})
	if !s.Direct.IsGuide() || s.Finetune.Batch != 2048 || s.Score == nil || forecast.RefusedForNoise(r) || strings.Contains(string(d.Content)+next, "the synthetic") {
		t.Errorf("it writes\n%s\nand says\n%s", d.Content, next)
	}
	refuses(t, twoClasses(t), Options{Epsilon: 8, Nominal: 300, Method: methodDirect, Hours: 1}, "takes none of")
}
