package guide

import (
	"math"
	"slices"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/phasetest"
	"github.com/dploda/dploda/internal/phase/statistics"
	"github.com/dploda/dploda/internal/phase/statistics/textures"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/model/pretrained"
)

// blackFirstSlices are volumes of three classes that begin with a black slice.
func blackFirstSlices(t *testing.T) (dataset.Dataset, *dataset.Units) {
	const units, depth = 300, 3
	random, unitOf := phasetest.Random(1), []uint32{}
	data := phasetest.Images(t, square, 3, depth*units, func(class int) []float32 {
		if unitOf = append(unitOf, uint32(len(unitOf)%units)); len(unitOf) <= units {
			return slices.Repeat([]float32{-1}, square.Len())
		}
		return textured(class, random)
	})
	return data, dataset.Grouped(unitOf)
}

func TestEqualFirstSlicesDoNotHideTheClasses(t *testing.T) {
	data, volumes := blackFirstSlices(t)
	if got := decoded(t, phasetest.FitUnits(t, Method, guideAt(100, 12), data, volumes, nil)).texture().steered(); got != 3 {
		t.Errorf("the classifier knows %d of 3 classes", got)
	}
	w, units := &phase.Worker{Data: data, Units: volumes}, volumes.Len()
	s, read := &guideTask{training: &training{selection: selection{fraction: 0.5}}, coins: w.Coins(name)}, 0
	for u := range units {
		first := readsByCoin(s, w.Units.Images(u), 0)
		if first == readsByCoin(s, w.Units.Images(u), 1) {
			t.Fatalf("unit %d is not read once in two rounds", u)
		} else if first {
			read++
		}
	}
	if read < 110 || read > 190 { // fair coins would fail with probability 3e-6
		t.Errorf("%d of %d units are read", read, units)
	}
}

func TestThinningLosesNoSignalAsTheUnitsGrow(t *testing.T) {
	t.Parallel()
	epsilons := []float64{10}
	if testtier.Full(t) {
		epsilons = append(epsilons, 1, 50)
	}
	for _, epsilon := range epsilons {
		type curve struct {
			kind   string
			legacy bool
		}
		best, falls := map[curve]float64{}, map[curve]bool{}
		for _, units := range []int{100, 1000, 7000, 8000, 16_000, 31_000, 32_000, 112_000, 1_000_000, 10_000_000} {
			spec := guideAt(epsilon, 72)
			spec.Guide.Share, spec.Data.NominalSize, spec.Privacy.Delta = 0.78, units, 1e-8
			r := &phase.Run{Spec: &spec, Classes: []string{"a", "b"}, Encoder: vit.Random(1), Base: &pretrained.Base{Traits: pretrained.Traits{Image: [3]int{1, 12, 12}}}}
			p, err := newPhase(r)
			if err != nil {
				t.Fatal(err)
			}
			for _, r.SelectByFirstImage = range []bool{false, true} {
				g := p.(*guide)
				for _, fit := range g.planWithoutPilot(g.Mechanisms[0], g.divideSteps(72)) {
					c, signal := curve{fit.Name, r.SelectByFirstImage}, fit.fraction*r.Signal(fit.mechanism)
					best[c], falls[c] = max(best[c], signal), falls[c] || signal < 0.999*best[c]
					t.Logf("ε %g, %d units, %v: %.0f in a step, from %.0f passes", epsilon, units, c, signal/math.Sqrt(float64(fit.mechanism.Steps)), r.Misses(fit.mechanism, fit.fraction, 9216))
				}
			}
		}
		for c, fell := range falls {
			if fell != c.legacy {
				t.Errorf("ε %g, %+v: the signal falls somewhere: %v", epsilon, c, fell)
			}
		}
	}
}

func TestSkillsAreComparedOverWholeBatches(t *testing.T) {
	t.Parallel()
	p := &guide{run: &phase.Run{Spec: &config.RunSpec{Data: config.Data{NominalSize: 1_000_000}}}}
	m, err := plan.New(plan.Spec{Phase: name, SampleRate: 0.1, Nominal: 1_000_000, NoiseMultiplier: 1, ClipNorm: 1, Dim: 1, Steps: 48})
	if err != nil {
		t.Fatal(err)
	}
	whole := &training{tallies: []float32{100}, selection: p.selection(new(model), m)} // thinned before its means only
	thinned := &training{selection: p.selection(&model{Info: statistics.Info{Slow: true}}, m)}
	thinned.tallies = []float32{100 * float32(thinned.fraction)}
	if max(whole.fraction, thinned.fraction) > 0.5 || linalg.Abs(whole.skill()-thinned.skill()) > 1e-3 {
		t.Errorf("equally good classifiers have the skills %v and %v", whole.skill(), thinned.skill())
	}
}

func TestTexturesThatTrailTheEncoderSteerLess(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		targets             bool
		side                int
		encoderSkill        float32
		warmsUp, classifies bool
	}{
		{true, 32, 105, true, true},
		{true, 32, 130, false, false},
		{true, 128, 130, false, true},
		{false, 32, 130, false, true},
	} {
		s := &release{settings{Image: [3]int{3, c.side, c.side}, Thumbnail: [2]int{32, 32}, Steering: textures.SteeringFor(0), warmup: warmup}, []*model{{Info: statistics.Info{Targets: c.targets}}}}
		if s.weighKinds(100, c.encoderSkill); s.Steering.Enlarge.Steps > 0 != c.warmsUp || s.Steering.Classifier > 0 != c.classifies {
			t.Errorf("%+v steers by %+v", c, s.Steering)
		}
	}
}
