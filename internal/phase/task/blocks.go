package task

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/system/safeguard"
	"github.com/dploda/dploda/internal/system/watch"
)

// Blocks is the task of a vector of disjoint blocks, of which an image adds to one or a few. A unit
// contributes the mean over its images, clipped as one vector.
type Blocks struct {
	Mechanism plan.Mechanism
	Units     *dataset.Units
	SetState  func(parameters []byte) error
	// Contribute adds an image's part to its unit's vector, of Mechanism.Dim values.
	Contribute func(dst *clip.Vector, image int)
	Threads    int // how many goroutines call Contribute at once; with 0, one calls it in the order of the units' images
	// Unit, unless nil, replaces Contribute where a unit's vector is not the mean over its images. It
	// writes that vector. Clipping follows all the same.
	Unit func(dst *clip.Vector, images []uint32)
}

// SetParameters implements worker.Task.
func (b Blocks) SetParameters(state []byte) error { return b.SetState(state) }

// Accumulate implements worker.Task.
func (b Blocks) Accumulate(ctx context.Context, _ uint64, _ [32]byte, ids []uint32, sum []int32) error {
	dim := b.Mechanism.Dim
	if len(sum) != dim+1 {
		return fmt.Errorf("a sum of %d coordinates for blocks of %d", len(sum), dim)
	}
	var adding sync.Mutex
	eg, ctx := errgroup.WithContext(ctx)
	for some := range slices.Chunk(ids, len(ids)/max(1, b.Threads)+1) {
		eg.Go(func() error {
			own := make([]int32, dim)
			defer clear(own) // leave no un-noised value in memory
			err := safeguard.Contain(func() error { return b.add(ctx, some, own) })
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

// add is one thread's part.
func (b Blocks) add(ctx context.Context, ids []uint32, own []int32) error {
	if b.Unit != nil {
		return clip.AddVectors(own, ids, b.Mechanism, func(id uint32, dst *clip.Vector) error {
			images, err := imagesOf(b.Units, id)
			if err = cmp.Or(watch.Pulse(ctx), err); err == nil {
				b.Unit(dst, images)
			}
			return err
		})
	}
	return clip.AddMeans(own, ids, b.Mechanism, func(id uint32, dst *clip.Vector) (int, error) {
		images, err := imagesOf(b.Units, id)
		if err = cmp.Or(watch.Pulse(ctx), err); err != nil {
			return 0, err
		}
		for _, image := range images {
			b.Contribute(dst, int(image))
		}
		return len(images), nil
	})
}

func addTo(sum, v []int32) {
	sum = sum[:len(v)]
	for i, x := range v {
		sum[i] += x
	}
}
