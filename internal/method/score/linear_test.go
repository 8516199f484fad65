package score

import (
	"math"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/linearmodel"
	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/internal/phase/task"
)

// The direct classifier's counts lie between the other's and the labels' histograms, and the whole vector must not be clipped.
func TestWithoutNoiseBothClassifiersGetTheirExactAccuracy(t *testing.T) {
	const n = 60
	r := runOf(n, 3, 6, 10)
	r.Spec.Score, r.Spec.Guide, r.Encoder = config.DefaultScore(), &config.Guide{LinearShare: 0.1}, vit.Random(1)
	r.Opener = linearmodel.Opener{Encoder: r.Encoder}
	images, row := findings(t, r, n, false)
	models, err := randomModels(r)
	must(t, err)
	constant, err := linearmodel.Decode(models.Linear)
	must(t, err)
	constant.Bias[2] = 1e6
	models.Classifier, err = constant.Encode()
	must(t, err)

	l := scoreWithoutNoise(t, r, models, images, row)
	private, err := r.Opener.Open(models.Linear, cpu.New(), 1)
	must(t, err)
	predicted, err := private.Predict(t.Context(), images)
	must(t, err)
	s := l.score()
	for k, exact := range section.NewScores(images, predicted, r.Classes).Classes {
		if got := s.Private.ByClass.Classes[k]; math.Abs(*got.Recall-*exact.Recall) > 1e-3 || math.Abs(got.Units-float64(exact.Images)) > 0.01 {
			t.Errorf("class %d has a recall of %v on %v units, not of %v on %d", k, *got.Recall, got.Units, *exact.Recall, exact.Images)
		}
	}
	if other, own := *s.ByClass.Classes[2].Recall, *s.Private.ByClass.Classes[2].Recall; other < 0.999 || own > 0.999 {
		t.Errorf("the last class, which only the constant classifier always answers, has the recalls %v and %v", other, own)
	}
}

// 120 units at 75 % have a standard error of 4 points by sampling alone, however little noise there is.
func TestThePlannedIntervalCountsTheSampling(t *testing.T) {
	names := []string{"a", "b", "c", "d"}
	for sigma, want := range map[float64]string{0.01: "63 to 84 %", 1000: "noise to hide"} {
		if said := expectedInterval(120, sigma, names); !strings.Contains(said, want) {
			t.Errorf("want %q in: %s", want, said)
		}
	}
}

// The histograms end the vector, whatever lies before them, and the whole vector must not be clipped.
func TestWithoutNoiseTheCurvesAreThoseOfTheExactAnswers(t *testing.T) {
	const n = 90
	for name, c := range map[string]struct {
		classes int
		direct  bool
	}{"beside images": {3, false}, "beside images without a class": {1, false}, "direct": {3, true}, "direct without a class": {1, true}} {
		r := runOf(n, c.classes, 2, 10)
		r.Spec.Score = &config.Score{HeldOut: 0.1, Epsilon: 1, Specificity: 0.8}
		r.Encoder = vit.Random(1)
		r.Opener = linearmodel.Opener{Encoder: r.Encoder}
		if c.direct {
			r.Spec.Direct = &config.Direct{Kind: config.DirectLinear}
		} else {
			r.Spec.Guide = &config.Guide{LinearShare: 0.1}
		}
		images, row := findings(t, r, n, false)
		models, err := randomModels(r)
		must(t, err)
		if !c.direct {
			models.Classifier = models.Linear
		}
		l := scoreWithoutNoise(t, r, models, images, row)
		got, err := l.curves()
		must(t, err)

		predictor, err := r.Opener.Open(r.LinearOf(models), cpu.New(), 1)
		must(t, err)
		answers, err := task.Ask(t.Context(), predictor, images, dataset.AllStudies(images))
		must(t, err)
		h := histogramsOf(r)
		exact := make([]float32, h.Dim())
		right := 0.
		for i, answer := range answers {
			truth := row(i)
			if c.classes > 1 {
				truth = append(attributes.Row{int16(images.Label(i))}, truth...)
			}
			h.Add(exact, 1, answer.Probabilities, truth)
			if answer.Class == images.Label(i) {
				right++
			}
		}
		var sum []float64
		for _, v := range exact {
			sum = append(sum, float64(v))
		}
		for i, want := range h.Estimate(sum, 0, 0.8).Rows {
			own := got.Rows[i]
			if math.Abs(own.With-want.With) > 0.05 || want.AUC != nil && math.Abs(own.AUC.Value-want.AUC.Value) > 0.002 {
				t.Errorf("%s: row %d is %v on %v units, not %v on %v", name, i, own.AUC, own.With, want.AUC, want.With)
			}
		}
		if s := l.score(); !got.Measured() || c.classes > 1 && math.Abs(s.Right-right) > 0.05 {
			t.Errorf("%s: nothing is measured, or the score is %+v for %v right answers", name, s, right)
		}
	}
}

// scoreWithoutNoise returns the learner of a score that has had one release.
func scoreWithoutNoise(t *testing.T, r *phase.Run, models phase.Models, images dataset.Dataset, row func(int) attributes.Row) *learner {
	n := images.Len()
	p, err := newPhase(r)
	must(t, err)
	m := p.About().Mechanisms[0]
	m, err = plan.New(plan.Spec{Phase: m.Phase, SampleRate: 1, Nominal: n, NoiseMultiplier: 1e-4, ClipNorm: m.ClipNorm, Dim: m.Dim, Steps: 1})
	must(t, err)
	work, err := p.Task(m, &phase.Worker{Data: images, Units: dataset.EachImage(n), Device: cpu.New(), Threads: 2, Attributes: row})
	must(t, err)
	l, err := p.Learner(m, &phase.Coordinator{Classifier: models.Parameters()})
	must(t, err)
	ids := make([]uint32, n)
	sum := make([]int32, m.Dim+1)
	for i := range ids {
		ids[i] = uint32(i)
	}
	must(t, work.SetParameters(l.Parameters()))
	must(t, work.Accumulate(t.Context(), 0, [32]byte{}, ids, sum))
	must(t, l.Apply(0, sum[:m.Dim]))
	return l.(*learner)
}
