package runner

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/dpsgd"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/model/denoiser"
)

func TestClassesStartFromTheBasesOnRequest(t *testing.T) {
	const table = denoiser.ClassEmbedding + ".weight"
	spec := tinySpec(t)
	spec.Base = tinyBase(t, true)
	for _, keep := range []bool{false, true} {
		spec.Adapter.BaseClasses = keep
		r, err := runplan.Resolve(spec)
		must(t, err)
		a, err := r.Generative.Start()
		must(t, err)
		if slices.Equal(a.Tensor(table), r.Base.Tensor(table)) != keep {
			t.Errorf("base_classes: %v is not what the embedding starts by", keep)
		}
	}
	spec.Data.ClassNames = []string{"a", "b"}
	if _, err := runplan.Resolve(spec); err == nil || !strings.Contains(err.Error(), "has 3 classes and the run 2") {
		t.Errorf("with other classes: %v", err)
	}
}

func TestClassMultiplierReachesWorkerAndOptimizer(t *testing.T) {
	r := tinyRun(t, "batch: 16", everyone, "rank: 2,", "rank: 2, class_multiplier: 9,")
	list, err := r.Network.List()
	must(t, err)
	if !slices.ContainsFunc(list.Ops, func(op device.Op) bool { s, ok := op.(*device.Scale); return ok && s.S == 3 }) {
		t.Error("no gradient is scaled by the multiplier's root")
	}

	m := r.Training()
	learner, err := r.Trainer.Learner(m, new(phase.Coordinator))
	must(t, err)
	must(t, learner.Apply(0, slices.Repeat([]int32{1 << 16}, m.Dim)))
	start, err := r.Generative.Start()
	must(t, err)
	before, after := start.Flat(), learner.(*dpsgd.Learner).Weights
	for _, p := range start.Parameters() {
		want := r.Spec.Finetune.LearningRate // Adam's first step
		if p.Name == denoiser.ClassEmbedding+".weight" {
			want *= 9
		}
		for _, i := range []int{p.Offset, p.Offset + p.Len() - 1} {
			if got := float64(before[i] - after[i]); math.Abs(got/want-1) > 0.01 {
				t.Errorf("%s moved by %v, want %v", p.Name, got, want)
			}
		}
	}
}
