package runner

import (
	"bytes"
	"context"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/dpsgd"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/model/diffusion"
)

// trained is an adapter away from its start and the mixture before its first step.
func trained(t testing.TB, r *prepared) *model {
	t.Helper()
	a, err := r.Generative.Start()
	if err != nil {
		t.Fatal(err)
	}
	s := draws.New(draws.SeedKey(6, "generator test")).Stream(0, 0, draws.Noise)
	flat := a.Flat()
	for i := range flat {
		flat[i] += float32(s.Normal()) / 20
	}
	if err := a.SetFlat(flat); err != nil {
		t.Fatal(err)
	}
	m := &model{Generator: r.models().newGenerator(a), from: r.models()}
	_, learners, err := r.Learners(false, phase.Coordinator{})
	must(t, err)
	if fit, ok := phase.Find[*phase.Fit](learners); ok {
		file, err := fit.Encode()
		must(t, err)
		recipe := r.models().newRecipe()
		fit.Describe(recipe, sampler.Hash(file))
		m, err = r.models().newModel(a, *recipe, map[string][]byte{fit.File: file})
		must(t, err)
	}
	return m
}

func TestAnImageIsAFunctionOfItsIndex(t *testing.T) {
	r := tinyRun(t)
	m := trained(t, r)
	for _, kind := range []string{"ddpm", "ddim", "dpm++"} {
		r.Spec.Sample.Sampler, r.Spec.Sample.Steps = kind, 3
		images := func(chain []sampler.Link, n, threads int) [][]byte {
			g := r.models().newGenerator(m.Adapter)
			g.Chain, g.Threads = chain, threads
			d, err := g.Sample(context.Background(), n)
			if err != nil {
				t.Fatal(err)
			}
			if d.Len() != n {
				t.Errorf("%d images, want %d", d.Len(), n)
			}
			var all [][]byte
			for i := range n {
				if d.Label(i) != i%3 {
					t.Errorf("image %d is of class %d", i, d.Label(i))
				}
				all = append(all, d.Image(i))
			}
			return all
		}
		many := images(m.Chain, 21, 2)
		few := images(m.Chain, 7, 1)
		for i := range few {
			if !bytes.Equal(few[i], many[i]) {
				t.Fatalf("%s: image %d of 7 by one thread is not image %d of 21 by two", kind, i, i)
			}
		}
		if bytes.Equal(many[0], many[3]) {
			t.Errorf("%s: two images of a class are the same", kind)
		}
		if without := images(nil, 7, 1); bytes.Equal(bytes.Join(without, nil), bytes.Join(few, nil)) {
			t.Errorf("%s: the mixture changes nothing", kind)
		}
	}
}

func TestAdaptersAreOffOutsideTheirTimes(t *testing.T) {
	r := tinyRun(t)
	g := r.models().newGenerator(trained(t, r).Adapter)
	d, err := g.Compile()
	if err != nil {
		t.Fatal(err)
	}
	if d.Denoiser.Base == nil || d.Denoiser.Times != r.Generative.Times() {
		t.Error("time_range [0, 0.8] samples with adapters at all times")
	}
	r = tinyRun(t, "time_range: [0, 0.8]", "time_range: [0, 1]", "batch: 16", everyone)
	if d, err = r.models().newGenerator(trained(t, r).Adapter).Compile(); err != nil || d.Denoiser.Base != nil {
		t.Errorf("time_range [0, 1] needs no plain network (error %v)", err)
	}
}

// TestTrainedWeightsAreOffOutsideTheirTimes: where no step lies in the times that
// were trained, what was trained changes no image; where all do, it does.
func TestTrainedWeightsAreOffOutsideTheirTimes(t *testing.T) {
	for _, changes := range [][]string{asFull, asLoDA} {
		r := tinyRun(t, append([]string{"batch: 16", everyone}, changes...)...)
		r.Spec.Sample.Steps = 2 // at timesteps 999 and 499
		draw := func(times diffusion.Range, change float32) []uint8 {
			a, err := r.Generative.Start()
			if err != nil {
				t.Fatal(err)
			}
			for _, p := range a.Parameters() {
				if p.Name == "conv_in.weight" || p.Name == "conv_in.lora_B.weight" {
					a.Tensor(p.Name)[0] += change
				}
			}
			g := r.models().newGenerator(a)
			g.Times = times
			d, err := g.Sample(context.Background(), 1)
			if err != nil {
				t.Fatal(err)
			}
			return d.Image(0)
		}
		early, all := diffusion.Range{From: 0, To: 400}, diffusion.Range{From: 400, To: 1000}
		if !bytes.Equal(draw(early, 0), draw(early, 1)) {
			t.Errorf("%s: trained weights work outside their times", r.Spec.Adapter.Kind)
		}
		if bytes.Equal(draw(all, 0), draw(all, 1)) {
			t.Errorf("%s: trained weights do nothing", r.Spec.Adapter.Kind)
		}
	}
}

func TestPublicClasses(t *testing.T) {
	r := tinyRun(t)
	d, err := r.models().publicModel().Sample(context.Background(), 4)
	if err != nil {
		t.Fatal(err)
	}
	if n := len(d.Classes()); n != 3 {
		t.Errorf("%d public classes, want those of the base", n)
	}
	// Nine images are enough to learn two classes.
	if got := []int{d.Label(0), d.Label(1), d.Label(2)}; !slices.Equal(got, []int{0, 1, 0}) {
		t.Errorf("images of the classes %v", got)
	}
	g := r.models().publicModel()
	g.Classes = g.Classes[1:]
	if _, err := g.Sample(context.Background(), 4); err == nil {
		t.Error("a wrong number of public classes is accepted")
	}
}

// The pairs of text that make a tiny run's adapter one of another kind.
var (
	asFull = []string{"adapter: {kind: loda, rank: 2, alpha: 2}", "adapter: {kind: full, targets: [conv_in, time]}"}
	asLoDA = []string(nil)
)

// saveModel writes a model of trained as the run's learners would.
func saveModel(r *prepared, m *model) error {
	r.Spec.Finetune.EMA = 0 // the average is the last weights
	mechanisms, learners, err := r.Learners(false, phase.Coordinator{})
	if err != nil {
		return err
	}
	descent := learners[r.TrainerIndex].(*dpsgd.Learner)
	descent.Weights = m.Adapter.Flat()
	if err := descent.Apply(0, make([]int32, mechanisms[r.TrainerIndex].Dim)); err != nil { // moves no weight
		return err
	}
	return stepsOf(r).save(context.Background(), learners)
}
