package phase

import (
	"context"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/phase/statistics"
	"github.com/dploda/dploda/internal/phase/task"
)

// PrefetchImages bounds the vectors that wait in memory for their units' turn.
const PrefetchImages = statistics.AtOnce

// A Prefetcher is the task of a phase that caches what it measures of each image. For a few units at a time, it
// computes the vectors that the caches lack on the device, and then lets task.Blocks sum those units.
type Prefetcher struct {
	*statistics.Extractor
	Blocks task.Blocks
	Data   dataset.Dataset
	Caches []Dropper
	// Compile, unless nil, makes the Extractor at the phase's first step, so that it takes no device memory before.
	Compile func() (*statistics.Extractor, error)
	// Missing returns those of a unit's images that the next step reads and no cache holds.
	Missing func(images []uint32) []uint32
	// Example, unless nil, supplies the Extractor's input instead of the bare pixels. Set it to Worker.Example.
	Example func(image, copy int) statistics.Example
	// Compute, unless nil, computes the vectors instead of the Extractor. It calls reached for each image that is done.
	Compute func(ctx context.Context, images []uint32, reached func(image int)) ([][]float32, error)

	vectors map[int][]float32
}

// SetParameters implements worker.Task.
func (p *Prefetcher) SetParameters(state []byte) (err error) {
	if p.Extractor == nil && p.Compile != nil {
		if p.Extractor, err = p.Compile(); err != nil {
			return err
		}
	}
	return p.Blocks.SetState(state)
}

// Drop implements worker.Dropper.
func (p *Prefetcher) Drop() {
	for _, c := range p.Caches {
		c.Drop()
	}
	if p.Extractor != nil {
		device.Close(p.Executable)
	}
	p.Extractor = nil
}

// Prefetched returns the vector of an image that Missing named. The vector is wiped once its unit is summed.
func (p *Prefetcher) Prefetched(image int) []float32 { return p.vectors[image] }

type progressKey struct{}

// WithProgress returns a context under which a Prefetcher calls report: with 0 when a step begins, and then with the
// share of the step's images that it has reached, from any goroutine. Exact shares reveal the number of images, so they
// must not be shown.
func WithProgress(ctx context.Context, report func(share float64)) context.Context {
	return context.WithValue(ctx, progressKey{}, report)
}

// Accumulate implements worker.Task.
func (p *Prefetcher) Accumulate(ctx context.Context, step uint64, key [32]byte, ids []uint32, sum []int32) error {
	report, shown := ctx.Value(progressKey{}).(func(float64))
	if !shown {
		report = func(float64) {}
	}
	all := float64(len(ids))
	for report(0); len(ids) > 0; {
		n, err := p.prefetch(ctx, ids, func(units float64) { report(1 - (float64(len(ids))-units)/all) })
		if err == nil {
			err = p.Blocks.Accumulate(ctx, step, key, ids[:n], sum)
		}
		for _, vector := range p.vectors {
			clear(vector)
		}
		if err != nil {
			clear(sum)
			return err
		}
		ids = ids[n:]
	}
	return nil
}

// prefetch computes the missing vectors of the first units in ids, about PrefetchImages at most. It returns how many
// units that covers.
func (p *Prefetcher) prefetch(ctx context.Context, ids []uint32, reached func(units float64)) (n int, _ error) {
	var missing []uint32
	for ; n < len(ids) && len(missing) < PrefetchImages; n++ {
		if int(ids[n]) < p.Blocks.Units.Len() { // task.Blocks refuses the others
			missing = append(missing, p.Missing(p.Blocks.Units.Images(int(ids[n])))...)
		}
	}
	compute := p.Compute
	if compute == nil {
		compute = func(ctx context.Context, images []uint32, reached func(int)) ([][]float32, error) {
			return p.ExtractBy(ctx, p.Extractor, images, reached)
		}
	}
	vectors, err := compute(ctx, missing, func(j int) { reached(float64(n*(j+1)) / float64(len(missing))) })
	p.vectors = make(map[int][]float32, len(missing))
	for j, vector := range vectors {
		p.vectors[int(missing[j])] = vector
	}
	return n, err
}

// ExtractBy does the work of Compute with the extractor e, which may be nil if there are no images.
func (p *Prefetcher) ExtractBy(ctx context.Context, e *statistics.Extractor, images []uint32, reached func(image int)) ([][]float32, error) {
	if len(images) == 0 {
		return nil, nil
	}
	return e.Extract(ctx, len(images), func(j int) statistics.Example {
		if reached(j); p.Example != nil {
			return p.Example(int(images[j]), 0)
		}
		return statistics.ExampleOf(p.Data.Image(int(images[j])))
	})
}

// Example is one of an image's augmented copies, with its objects.
func (w *Worker) Example(image, copy int) statistics.Example {
	x := statistics.CopyOf(w.Data.Image(image), copy)
	if w.Annotation != nil {
		x.Objects = w.Annotation(image).Objects
	}
	return x
}
