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
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/internal/process/safeguard"
)

// Blocks is the task of a vector of disjoint blocks, of which an image adds to one or a few. A unit
// contributes the mean over its images, clipped as one vector.
type Blocks struct {
	Mechanism plan.Mechanism
	Units     *dataset.Units
	SetState  func(parameters []byte) error
	// Contribute adds an image's part to dst[from:to], of Mechanism.Dim values, and changes no other.
	Contribute func(dst []float32, image int) (from, to int)
	Threads    int // that call Contribute at once; 0 means 1, in the order of the units' images
	// Unit, unless nil, replaces Contribute where a unit's vector is not the mean over its images. It
	// writes that vector, and calls touch for each block that it changed. Clipping follows all the same.
	Unit func(dst []float32, images []uint32, touch func(from, to int))
}

// span is a range [from, to) of coordinates.
type span struct{ from, to int }

// clipper is clip.Contribution, which a test watches.
type clipper func(values []float32, images int, loss float64, m plan.Mechanism) ([]int32, bool)

// SetParameters implements worker.Task.
func (b Blocks) SetParameters(state []byte) error { return b.SetState(state) }

// Accumulate implements worker.Task.
func (b Blocks) Accumulate(ctx context.Context, _ uint64, _ [32]byte, ids []uint32, sum []int32) error {
	return b.accumulate(ctx, ids, sum, clip.Contribution)
}

func (b Blocks) accumulate(ctx context.Context, ids []uint32, sum []int32, clipped clipper) error {
	dim := b.Mechanism.Dim
	if len(sum) != dim+1 {
		return fmt.Errorf("a sum of %d coordinates for blocks of %d", len(sum), dim)
	}
	var adding sync.Mutex
	eg, ctx := errgroup.WithContext(ctx)
	for some := range slices.Chunk(ids, len(ids)/max(1, b.Threads)+1) {
		eg.Go(func() error {
			own := make([]int32, dim)
			defer clear(own) // nothing un-noised rests
			err := safeguard.Contain(func() error { return b.add(ctx, some, own, clipped) })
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

// add is one thread's part. However it ends, its buffers are wiped.
func (b Blocks) add(ctx context.Context, ids []uint32, sum []int32, clipped clipper) error {
	full, packed := make([]float32, len(sum)), make([]float32, len(sum)+kernel.Lanes)
	defer clear(full)
	defer clear(packed)
	var spans []span
	touch := func(from, to int) { spans = append(spans, span{from, to}) }
	for _, id := range ids {
		if err := ctx.Err(); err != nil {
			return err
		}
		images, err := imagesOf(b.Units, id)
		if err != nil {
			return err
		}
		spans = spans[:0]
		if b.Unit != nil {
			b.Unit(full, images, touch)
		} else {
			for _, image := range images {
				touch(b.Contribute(full, int(image)))
			}
		}
		slices.SortFunc(spans, func(a, b span) int { return a.from - b.from })
		touched := slices.Compact(spans)
		// Outside these the contribution is zero: the norm, the check and the sum need them only.
		part := b.Mechanism
		part.Dim = 0
		for _, s := range touched {
			part.Dim += copy(packed[part.Dim:], full[s.from:s.to])
			clear(full[s.from:s.to])
		}
		if b.Unit != nil {
			addClipped(sum, packed[:part.Dim], touched, part)
		} else {
			v, _ := clipped(packed[:part.Dim], len(images), 0, part) // zero where it is not a number
			left := v
			for _, s := range touched {
				addTo(sum[s.from:], left[:s.to-s.from])
				left = left[s.to-s.from:]
			}
			clear(v)
		}
		clear(spans)
	}
	return nil
}

// addClipped clips values, rounds them to the grid and adds them to their spans of the sum, unless they fail the
// exact check of their norm. It is clip.Contribution in vector kernels, whose other last bits would change the
// stored runs of the phases that use Contribute. values must have room for a vector more.
func addClipped(sum []int32, values []float32, spans []span, m plan.Mechanism) {
	padded := values[:(len(values)+kernel.Lanes-1)/kernel.Lanes*kernel.Lanes]
	clear(padded[len(values):])
	var norms [kernel.Lanes]float64
	var squaredNorm float64
	kernel.SquaredNorms(norms[:], padded)
	for _, n := range norms {
		squaredNorm += n
	}
	factor, _ := clip.Factor(squaredNorm, 1, m)
	kernel.Combine(padded, float32(factor), padded, 0, padded)
	if !linalg.RoundedWithin(padded, m.GradientDelta()) {
		return
	}
	for _, s := range spans {
		kernel.AddRounded(sum[s.from:s.to], 1, values[:s.to-s.from], 1<<31)
		values = values[s.to-s.from:]
	}
}

func addTo(sum, v []int32) {
	sum = sum[:len(v)]
	for i, x := range v {
		sum[i] += x
	}
}
