package pretraining

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/inputs/config"
)

// renamed is a processor of another kind.
type renamed struct{ device.Device }

func (renamed) Kind() string { return "cuda-sm90-f32-v3-16" }

// heard stops a training after some steps and keeps what it says.
type heard struct {
	stopAfter
	notes
}

func (h *heard) Stage(stage string) { h.notes.Stage(stage) }

// TestAPretrainingGoesOnOnAnotherKind only where its own is not offered, and says so once.
func TestAPretrainingGoesOnOnAnotherKind(t *testing.T) {
	spec, err := config.ParsePretrain("tiny.yaml", fmt.Appendf(nil, tinyPretrainConfig, false), nil)
	if err != nil {
		t.Fatal(err)
	}
	o := Options{Out: filepath.Join(t.TempDir(), "base"), Data: t.TempDir(), Threads: 1}
	if err := dataset.WriteIdx(o.Data, dataset.Train, tinyImages(t, 30, 1)); err != nil {
		t.Fatal(err)
	}
	train := func(steps int) (said []string) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		h := &heard{stopAfter: stopAfter{steps: steps, cancel: cancel}}
		if err := Run(ctx, spec, o, h); err != nil && !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
		return h.all
	}
	before := choice.Process()
	defer choice.Use(before)
	const old = "cpu-i16-1"
	if !slices.Contains(cpu.Kinds(), old) {
		t.Skip("this processor has no int16 type")
	}
	auto, err := choice.Choice{}.Open()
	if err != nil {
		t.Fatal(err)
	}
	choice.Use(auto.For(old))
	train(1)
	choice.Use(auto)
	if said := strings.Join(train(2), "\n"); strings.Contains(said, "goes on on") || begunOn(o.Out) != old {
		t.Errorf("it goes on on %s, and says\n%s", begunOn(o.Out), said)
	}
	choice.Use(&choice.Device{Device: renamed{choice.Current()}})
	told := fmt.Sprintf("the base was trained on %s, and goes on on cuda-sm90-f32-v3-16: its bits are of both", old)
	if said := train(3); !slices.Contains(said, told) || !slices.Contains(said, "going on from step 2") {
		t.Errorf("it says %q", said)
	}
	if said := train(1_000_000); slices.Contains(said, told) || !slices.Contains(said, "going on from step 3") {
		t.Errorf("the second time it says %q", said)
	}
}
