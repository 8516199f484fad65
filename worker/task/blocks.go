package task

import (
	"context"
	"fmt"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/dp/plan"
)

// span is a range [from, to) of coordinates.
type span struct{ from, to int }

// accumulateBlocks is Accumulate of a task whose vector has dim coordinates in blocks that do not
// overlap. contribute adds an image's part to one of them, and says which.
func accumulateBlocks(ctx context.Context, m plan.Mechanism, dim int, units *dataset.Units, ids []uint32, sum []int32, contribute func(dst []float32, image int) (from, to int)) error {
	if len(sum) != dim+1 || dim != m.Dim {
		return fmt.Errorf("a sum of %d coordinates for blocks of %d", len(sum), dim)
	}
	full := make([]float32, dim)
	var touched []span
	var values []float32
	for i, id := range ids {
		if i%256 == 0 && ctx.Err() != nil {
			return ctx.Err()
		}
		images, err := imagesOf(units, id)
		if err != nil {
			return err
		}
		touched = touched[:0]
		for _, image := range images {
			from, to := contribute(full, int(image))
			touched = append(touched, span{from, to})
		}
		slices.SortFunc(touched, func(a, b span) int { return a.from - b.from })
		touched = slices.Compact(touched)
		// Outside the spans the contribution is zero: the norm, the check and the
		// sum need them only.
		values = values[:0]
		for _, s := range touched {
			values = append(values, full[s.from:s.to]...)
		}
		part := m
		part.Dim = len(values)
		v, ok := clip.Contribution(values, len(images), 0, part)
		for _, s := range touched {
			for j := s.from; ok && j < s.to; j++ {
				sum[j] += v[0]
				v = v[1:]
			}
			clear(full[s.from:s.to])
		}
	}
	sum[dim] += int32(len(ids))
	return nil
}
