package task

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/safeguard"
	"github.com/dploda/dploda/model/encoder"
	"github.com/dploda/dploda/model/teacher"
)

// Teacher adds up what examples (units of protection with all their images) contribute to a
// teacher's next step: the mean of their images' whole vectors, all classes together, clipped
// as one.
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
func (t *Teacher) Accumulate(ctx context.Context, _ uint64, _ [32]byte, ids []uint32, sum []int32) error {
	dim := t.Mechanism.Dim
	if len(sum) != dim+1 {
		return fmt.Errorf("a sum of %d coordinates for a teacher of %d", len(sum), dim)
	}
	if err := t.encode(ctx, ids); err != nil {
		return err
	}
	var adding sync.Mutex
	eg, ctx := errgroup.WithContext(ctx)
	for some := range slices.Chunk(ids, len(ids)/t.Threads+1) {
		eg.Go(func() error {
			own := make([]int32, dim)
			defer clear(own) // nothing un-noised rests
			err := safeguard.Contain(func() error { return t.contribute(ctx, some, own) })
			adding.Lock()
			defer adding.Unlock()
			addTo(sum, own)
			return err
		})
	}
	if err := eg.Wait(); err != nil {
		clear(sum)
		return err
	}
	sum[dim] += int32(len(ids))
	return nil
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

func (t *Teacher) contribute(ctx context.Context, ids []uint32, sum []int32) error {
	whole := make([]float32, len(sum))
	for _, id := range ids {
		if err := ctx.Err(); err != nil {
			return err
		}
		images := t.Units.Images(int(id))
		for _, i := range images {
			t.Training.Contribute(whole, t.features[i], t.Data.Label(int(i)))
		}
		v, _ := clip.Contribution(whole, len(images), 0, t.Mechanism) // zero where it is no number
		addTo(sum, v)
		clear(v)
		clear(whole)
	}
	return nil
}

func addTo(sum, v []int32) {
	sum = sum[:len(v)]
	for i, x := range v {
		sum[i] += x
	}
}
