package task

import (
	"context"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/nn/encoder"
	"github.com/dploda/dploda/internal/stored/teacher" //lint:ignore SA1019 released configs need it
)

// Teacher adds up what examples (units of protection with all their images) contribute to a
// teacher's next step: the mean of their images' whole vectors, all classes together, clipped
// as one.
//
// Deprecated: use the guide, which `dploda init` configures (docs/other-methods.md).
type Teacher struct {
	Mechanism plan.Mechanism
	Data      dataset.Dataset
	Units     *dataset.Units // of Data; ids count them
	Training  *teacher.Training
	Encoder   *encoder.Encoder
	Device    device.Device
	Threads   int // at least 1

	mapper *encoder.Mapper
	// features are those of the images that this worker has had, and as private as these.
	// Every step takes all examples, so having them tells of no sample.
	features  [][]float32
	handsOver bool // the features to a task of Clusters, which then drops them
}

// SetParameters implements worker.Task.
func (t *Teacher) SetParameters(state []byte) error { return t.Training.SetState(state) }

// Drop implements worker.Dropper.
func (t *Teacher) Drop() {
	if !t.handsOver {
		t.forget()
	}
}

func (t *Teacher) forget() { t.mapper, t.features = nil, nil }

// Accumulate implements worker.Task.
func (t *Teacher) Accumulate(ctx context.Context, step uint64, key [32]byte, ids []uint32, sum []int32) error {
	if err := t.encode(ctx, ids); err != nil {
		return err
	}
	return Blocks{Mechanism: t.Mechanism, Units: t.Units, Threads: t.Threads, Contribute: func(dst []float32, i int) (from, to int) {
		t.Training.Contribute(dst, t.features[i], t.Data.Label(i))
		return 0, len(dst)
	}}.Accumulate(ctx, step, key, ids, sum)
}

// encodedAtOnce bounds the work that is lost when a step is split anew.
const encodedAtOnce = 2048

// encode computes the features that the examples still lack.
func (t *Teacher) encode(ctx context.Context, ids []uint32) error {
	if t.mapper == nil {
		mapper, err := t.Encoder.On(t.Device, t.Threads)
		if err != nil {
			return err
		}
		t.mapper, t.features = mapper, make([][]float32, t.Data.Len())
	}
	var missing []int
	for _, id := range ids {
		images, err := imagesOf(t.Units, id)
		if err != nil {
			return err
		}
		for _, i := range images {
			if t.features[i] == nil {
				missing = append(missing, int(i))
			}
		}
	}
	for some := range slices.Chunk(missing, encodedAtOnce) {
		vectors, err := t.mapper.Features(ctx, t.Data, some)
		if err != nil {
			return err
		}
		for at, i := range some {
			t.features[i] = vectors[at]
		}
	}
	return nil
}
