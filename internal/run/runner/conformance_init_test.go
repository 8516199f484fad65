package runner

import (
	"context"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/command/audit/canaries"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// These tests name no method and no format, but take what `dploda init` writes.

var (
	withEverything = canaries.Collection{Classes: 2, Side: 16, Colour: true, Patients: true, Masks: true, Encoder: true, Nominal: 2500, Epsilon: 10}
	// collections lead init to each of its choices.
	collections = map[string]canaries.Collection{
		"scarce":     {Classes: 3, Side: 16, Nominal: 400, Epsilon: 1},
		"colour":     {Classes: 3, Side: 16, Colour: true, Nominal: 2500, Epsilon: 10},
		"everything": withEverything,
	}
)

func initSpec(t *testing.T, c canaries.Collection) *config.RunSpec {
	spec, err := c.Init(t.Context(), t.TempDir(), slices.Repeat([]bool{true}, 60))
	must(t, err)
	return spec
}

// eachInit runs a subtest for all the phases on each collection's training units.
func eachInit(t *testing.T, test func(*testing.T, *subject)) {
	for name, c := range collections {
		t.Run("init/"+name, func(t *testing.T) {
			spec := initSpec(t, c)
			spec.Score = nil // it needs a trained classifier, and has specimens of its own
			if !c.Colour {
				spec.Finetune.AdaptiveClip.Quantile = 0.5 // which no other specimen has
			}
			r, err := runplan.Load(spec, spec.Base)
			must(t, err)
			s := specimenOf(t, &r.Run)
			s.own, s.mode.collection = 0, &c
			s.addHeadroom()
			test(t, s)
		})
	}
}

// One run is killed in the middle of each phase.
func TestInitsMethodResumesAfterAKill(t *testing.T) {
	testtier.Need(t, "a run for each phase")
	t.Parallel()
	spec := initSpec(t, withEverything)
	r, err := runplan.Resolve(spec)
	must(t, err)
	o := RunOptions{Out: t.TempDir(), State: t.TempDir(), TestSeed: new(uint64(1))}
	want := finishedFiles(t, spec, o, nil)
	var left map[string][]byte // by the last kill
	for _, m := range r.Mechanisms {
		replaceFiles(t, o.Out, left)
		left = nil
		ctx, stop := context.WithCancel(t.Context())
		_, err := Run(ctx, spec, o, onProgress{do: func(p watch.Progress) {
			if p.Stage == m.Phase && p.Done >= m.Steps/2 && left == nil {
				left = filesUnder(t, o.Out)
				stop()
			}
		}})
		if stop(); left == nil {
			t.Fatalf("the run ends before the middle of %s: %v", m.Phase, err)
		}
	}
	replaceFiles(t, o.Out, left)
	if names := differing(want, finishedFiles(t, spec, o, nil)); len(names) > 0 {
		t.Errorf("the run ends with other %v", names)
	}
}
