package guide

import (
	"context"
	"errors"
	"hash/crc32"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/process/safeguard"
	"github.com/dploda/dploda/internal/vit"
	"github.com/dploda/dploda/model/classifier"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/draws"
)

// An extractor computes a model's statistics on a device. Those of an image depend on no other.
type extractor struct {
	*program
	model          *model
	lanes, streams int
}

func newExtractor(m *model, shape device.Shape, encoder *vit.Model, dev device.Device, threads int) (*extractor, error) {
	g := newGraph(shape, encoder)
	g.Output(statisticsName, g.statistics(m))
	p, err := g.compile(dev)
	return &extractor{p, m, dev.Lanes(), dev.Streams(max(1, threads))}, err
}

// An example is an image from -1 to 1, or else its bytes, and the box in which an encoder sees it.
type example struct {
	image, box []float32
	pixels     []uint8
}

// read derives the box from the pixels, so that every step and worker has the same.
func (e *extractor) read(data classifier.Images, i int) example {
	pixels := data.Image(i)
	x := example{pixels: pixels}
	if e.model.encoding != nil {
		x.box = e.model.encoding.box(draws.New(draws.SeedKey(uint64(crc32.ChecksumIEEE(pixels)), name)).Stream(0, 0, draws.Augment))
	}
	return x
}

// extract returns the statistics of n examples.
func (e *extractor) extract(ctx context.Context, n int, read func(i int) example) ([][]float32, error) {
	statistics := slices.Collect(slices.Chunk(make([]float32, n*e.model.dim), e.model.dim))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(e.streams)
	for first := 0; first < n; first += e.lanes {
		group.Go(func() error {
			if err := ctx.Err(); err != nil {
				return err
			}
			return safeguard.Contain(func() error {
				return e.withStream(func(s device.Stream) error {
					return run(s, statistics[first:min(first+e.lanes, n)], func(lane int) example { return read(first + lane) })
				})
			})
		})
	}
	return statistics, group.Wait()
}

func run(s device.Stream, statistics [][]float32, read func(lane int) example) (err error) {
	var levels []float32
	for lane := range statistics {
		x := read(lane)
		if x.image == nil {
			levels = slices.Grow(levels[:0], len(x.pixels))[:len(x.pixels)]
			diffusion.Levels(levels, x.pixels)
			x.image = levels
		}
		err = errors.Join(err, s.SetInput(imageName, lane, x.image))
		if x.box != nil {
			err = errors.Join(err, s.SetInput(boxName, lane, x.box))
		}
	}
	if err == nil {
		err = s.Run()
	}
	for lane := 0; lane < len(statistics) && err == nil; lane++ {
		err = s.Output(statisticsName, lane, statistics[lane])
	}
	return err
}
