package parts

import (
	"context"
	"iter"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/phase/sampler"
)

// Draw returns the pixels and the soft labels of the images with these indices, in their order.
func Draw(ctx context.Context, c *sampler.Compiled, indices []int) (pixels []uint8, labels []float32, _ error) {
	size, places := c.ImageBytes(), make(map[int]int, len(indices))
	for place, i := range indices {
		places[i] = place
	}
	pixels = make([]uint8, len(indices)*size)
	err := c.Draw(ctx, slices.Values(indices), func(i int, image []uint8) error {
		copy(pixels[places[i]*size:], image)
		return nil
	})
	if err != nil {
		return nil, nil, err
	}
	rest := pixels
	for from, to := range Ranges(indices) {
		some, err := c.Label(ctx, from, c.Rounded(rest[:(to-from)*size]))
		if err != nil {
			return nil, nil, err
		}
		labels, rest = append(labels, some...), rest[(to-from)*size:]
	}
	return pixels, labels, nil
}

// Ranges yields the runs [from, to) of consecutive indices.
func Ranges(indices []int) iter.Seq2[int, int] {
	return func(yield func(from, to int) bool) {
		first := 0
		for k, i := range indices {
			if k+1 < len(indices) && indices[k+1] == i+1 {
				continue
			}
			if !yield(indices[first], i+1) {
				return
			}
			first = k + 1
		}
	}
}

// CohortLanes returns the value of Images.CohortLanes for a generator.
func CohortLanes(g *sampler.Generator) int {
	if s, ok := sampler.First[sampler.Steerer](g); ok {
		return s.CohortSize()
	}
	return 1
}

// Fit returns dev with its lanes fitted to drawing the given number of images at a time.
func Fit(dev device.Device, g *sampler.Generator, images int) device.Device {
	return device.Spread(dev, images, CohortLanes(g), g.Threads)
}

// DrawParts draws some parts at once, and stores them.
func (s *Images) DrawParts(ctx context.Context, c *sampler.Compiled, batch []Span) error {
	var indices []int
	for _, part := range batch {
		indices = append(indices, s.Indices(part)...)
	}
	pixels, labels, err := Draw(ctx, c, indices)
	for i := 0; i < len(batch) && err == nil; i++ {
		n := len(s.Indices(batch[i]))
		err = s.Put(ctx, batch[i], pixels[:n*s.Size], labels[:n*s.LabelSize])
		pixels, labels = pixels[n*s.Size:], labels[n*s.LabelSize:]
	}
	return err
}
