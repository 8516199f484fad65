package statistics

import (
	"context"
	"errors"
	"hash/crc32"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/system/safeguard"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/model/diffusion"
)

const outputName = "statistics"

// An Extractor computes a network's vectors on a device.
type Extractor struct {
	*Program
	network             Network
	dim, lanes, streams int
	loaders             int // goroutines that fill the lanes of one stream
}

// AtOnce is how many examples callers should give Extract to keep all streams of a device at work.
const AtOnce = 1024

// NewExtractor compiles a network for images of a shape.
func NewExtractor(n Network, shape device.Shape, encoder *vit.Model, dev device.Device, threads int) (*Extractor, error) {
	dev = device.Spread(dev, AtOnce, 1, threads)
	g := NewGraph(shape, encoder)
	vector := n.Record(g)
	g.Output(outputName, vector)
	p, err := g.Compile(dev)
	if err != nil {
		return nil, err
	}
	return &Extractor{p, n, g.Shape(vector).Len(), dev.Lanes(), dev.Streams(max(1, threads)), device.Loaders(dev, max(1, threads))}, nil
}

// An Example is an image from -1 to 1, or else its bytes, and the source of its augmentation.
type Example struct {
	Image   []float32
	Pixels  []uint8
	Random  *draws.Stream
	Objects []regions.Object // on which crops may close in
}

// ExampleOf returns an image's example. The pixels seed its augmentation, so it is the same in every step and on every
// worker.
func ExampleOf(pixels []uint8) Example { return CopyOf(pixels, 0) }

// CopyOf is like ExampleOf, with another augmentation for each value of copy.
func CopyOf(pixels []uint8, copy int) Example {
	return Example{Pixels: pixels, Random: draws.New(draws.SeedKey(uint64(crc32.ChecksumIEEE(pixels)), "guide")).Stream(0, uint16(copy), draws.Augment)}
}

// Extract returns the vectors of n examples. Goroutines call read at once.
func (e *Extractor) Extract(ctx context.Context, n int, read func(i int) Example) ([][]float32, error) {
	vectors := slices.Collect(slices.Chunk(make([]float32, n*e.dim), e.dim))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(e.streams)
	for first := 0; first < n; first += e.lanes {
		group.Go(func() error {
			if err := watch.Pulse(ctx); err != nil {
				return err
			}
			return safeguard.Contain(func() error {
				return e.WithStream(func(s device.Stream) error {
					return e.run(s, vectors[first:min(first+e.lanes, n)], func(lane int) Example { return read(first + lane) })
				})
			})
		})
	}
	return vectors, group.Wait()
}

func (e *Extractor) run(s device.Stream, vectors [][]float32, read func(lane int) Example) error {
	levels := make([][]float32, e.loaders)
	err := device.EachLane(len(vectors), e.loaders, func(loader, lane int) error {
		return safeguard.Contain(func() error {
			x := read(lane)
			if x.Image == nil {
				levels[loader] = slices.Grow(levels[loader][:0], len(x.Pixels))[:len(x.Pixels)]
				x.Image = levels[loader]
				diffusion.Levels(x.Image, x.Pixels)
			}
			return errors.Join(s.SetInput(ImageName, lane, x.Image), e.network.Augment(s, lane, x))
		})
	})
	if err == nil {
		err = s.Run()
	}
	for lane := 0; lane < len(vectors) && err == nil; lane++ {
		err = s.Output(outputName, lane, vectors[lane])
	}
	return err
}

// Step is one micro-batch of some images, to be timed.
func (e *Extractor) Step(data classifier.Images) *device.Workload {
	return &device.Workload{Images: e.lanes, Run: func(ctx context.Context) error {
		_, err := e.Extract(ctx, e.lanes, func(i int) Example { return ExampleOf(data.Image(i % data.Len())) })
		return err
	}}
}
