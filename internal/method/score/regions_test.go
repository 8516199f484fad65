package score

import (
	"math"
	"reflect"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/internal/phase/segmenter"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestRegionsOfOneClassAreScored(t *testing.T) {
	for _, c := range []struct {
		units, testUnits int
		grouped          bool
		want             *config.Score
	}{
		{800, 200, false, &config.Score{TestImages: true, Parallel: true}},
		{811, 0, false, &config.Score{Parallel: true}},
		{250, 0, false, &config.Score{Parallel: true}},
		{2000, 0, true, &config.Score{Parallel: true}},
		{87, 23, true, nil},
	} {
		r := runOf(c.units, 1, 0, 10)
		if Recommended(r, c.testUnits, c.grouped, false) != nil {
			t.Errorf("%+v: a score of nothing", c)
		}
		r.Regions.Kinds = []string{"polyp"}
		s := Recommended(r, c.testUnits, c.grouped, false)
		if s != nil {
			s.HeldOut, s.Epsilon = 0, 0
		}
		if !reflect.DeepEqual(s, c.want) {
			t.Errorf("%+v: %+v", c, s)
		}
	}
}

// Units of several images and kinds pass through the task and the learner, with or without labels before their overlaps.
func TestWithoutNoiseTheDiceIsTheExactOne(t *testing.T) {
	const n = 60
	unitOf := make([]uint32, n)
	for i := range unitOf {
		unitOf[i] = uint32(math.Sqrt(float64(4 * i)))
	}
	annotation := func(i int) regions.Annotation {
		mask := make([]uint8, side*side)
		for j := range side * (i % side) {
			mask[side*side-1-j] = uint8(1 + (i+j/side/4)%2)
		}
		return regions.Annotation{Mask: mask}
	}
	for _, labels := range []int{0, 6} {
		r := runOf(n, 1, labels, 10)
		r.Regions.Kinds, r.Spec.Score = []string{"a", "b"}, config.DefaultScore()
		images, row := findings(t, r, n, false)
		w := &phase.Worker{Data: images, Units: dataset.Grouped(unitOf), Device: cpu.New(), Threads: 2, Annotation: annotation, Attributes: row}
		models, err := randomModels(r)
		must(t, err)
		p, err := newPhase(r)
		must(t, err)
		m := p.About().Mechanisms[0]
		m, err = plan.New(plan.Spec{Phase: m.Phase, SampleRate: 1, Nominal: n, NoiseMultiplier: 1e-4, ClipNorm: m.ClipNorm, Dim: m.Dim, Steps: 1})
		must(t, err)
		task, err := p.Task(m, w)
		must(t, err)
		l, err := p.Learner(m, &phase.Coordinator{Classifier: models.Parameters()})
		must(t, err)
		var ids []uint32
		var units [][]uint32
		for u := range w.Units.Len() {
			ids, units = append(ids, uint32(u)), append(units, w.Units.Images(u))
		}
		sum := make([]int32, m.Dim+1)
		must(t, task.SetParameters(l.Parameters()))
		must(t, task.Accumulate(t.Context(), 0, [32]byte{}, ids, sum))
		must(t, l.Apply(0, sum[:m.Dim]))

		s, err := segmenter.For(r).Open(models.Segmenter, 1)
		must(t, err)
		want, err := s.Measure(t.Context(), images, annotation, units)
		must(t, err)
		got := l.(*learner).segmentation()
		for _, d := range [][2]*section.Dice{{got.Dice, want.Dice}, {got.Fixed, want.Fixed}, {got.Kinds[0].Dice, want.Kinds[0].Dice}, {got.Kinds[1].Dice, want.Kinds[1].Dice}} {
			if d[1].Value < 0.02 || math.Abs(d[0].Value-d[1].Value) > 1e-3 || math.Abs(d[0].Error-d[1].Error) > 1e-3 {
				t.Errorf("with %d labels:\n%sand exactly:\n%s", labels, got.Text(), want.Text())
			}
		}
		if task.SetParameters(l.Parameters()[:100]) == nil {
			t.Error("parameters that are cut off are accepted")
		}
	}
}
