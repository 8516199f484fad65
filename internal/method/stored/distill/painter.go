package distill

import (
	"context"
	"math"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/optim"
	"github.com/dploda/dploda/internal/device/numeric/resample"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/encoder"
)

// Painter makes images of motifs. One call at a time.
type Painter struct {
	Steps int       // of descent
	Key   draws.Key // an image is a function of it, its index and its motif

	canvas            *canvas
	slope             *encoder.Slope
	emphasis          []float32
	toCanvas, toImage *resample.Scaler
	lanes             int
	streams           []*encoder.SlopeStream // made when they are first needed
}

// NewPainter puts an encoder on a device, for images of a shape. Their detail is at most half of
// what the encoder sees, which cannot tell finer strokes from noise.
func NewPainter(dev device.Device, threads int, e *encoder.Encoder, image device.Shape) (*Painter, error) {
	shape := device.Shape{C: image.C, H: min(image.H, e.Input.H/2), W: min(image.W, e.Input.W/2)}
	p := &Painter{
		canvas: newCanvas(shape), emphasis: emphasis(e.Dimensions()), lanes: dev.Lanes(), streams: make([]*encoder.SlopeStream, dev.Streams(threads)),
		toCanvas: resample.New(Spec{Channels: image.C}.thumbnail(), shape.H, shape.W), toImage: resample.New(shape, image.H, image.W),
	}
	var err error
	p.slope, err = e.SlopeOn(dev, shape, p.emphasis)
	return p, err
}

// AtOnce is how many images keep all threads and lanes busy.
func (p *Painter) AtOnce() int { return p.lanes * len(p.streams) }

// Request asks for one image.
type Request struct {
	Index uint64
	Motif Motif
	// Varied turns the target a little in a random direction, for a motif that was painted before.
	Varied bool
}

// Paint returns the images as bytes in CHW order. Each has the same bits for any number of threads
// and any company, within a kind of device.
func (p *Painter) Paint(ctx context.Context, requests []Request) ([][]uint8, error) {
	images := make([][]uint8, len(requests))
	g, ctx := errgroup.WithContext(ctx)
	for thread := range p.streams {
		g.Go(func() (err error) {
			for from := thread * p.lanes; from < len(requests) && err == nil; from += p.AtOnce() {
				to := min(from+p.lanes, len(requests))
				err = p.paintGroup(ctx, thread, requests[from:to], images[from:to])
			}
			return err
		})
	}
	return images, g.Wait()
}

func (p *Painter) paintGroup(ctx context.Context, thread int, requests []Request, images [][]uint8) (err error) {
	if p.streams[thread] == nil {
		stream, err := p.slope.NewStream()
		if err != nil {
			return err
		}
		p.streams[thread] = stream
	}
	stream, pictures, views := p.streams[thread], make([]*picture, len(requests)), make([][]float32, len(requests))
	for lane, r := range requests {
		if pictures[lane], err = p.begin(r); err != nil {
			return err
		}
		if err := stream.Aim(lane, p.target(r, pictures[lane].random)); err != nil {
			return err
		}
	}
	for step := range p.Steps {
		if err := ctx.Err(); err != nil {
			return err
		}
		for lane, picture := range pictures {
			views[lane] = picture.show()
		}
		if err := stream.Gradients(views); err != nil {
			return err
		}
		for lane, picture := range pictures {
			if err := picture.correct(views[lane], p.rate(step)); err != nil {
				return err
			}
		}
	}
	for lane, picture := range pictures {
		images[lane] = p.levels(picture.image)
	}
	return nil
}

const (
	// variation is the length of what a varied target adds to a motif's direction.
	variation = 0.7
	// journey is the learning rate times the steps.
	journey = 0.6
	// grain is the deviation of the noise on what the encoder is shown.
	grain = 0.05
	// contrast restores some of what averaging took from a thumbnail.
	contrast = 1.4
)

// rate falls to zero in the second half.
func (p *Painter) rate(step int) float32 {
	steps := float64(p.Steps)
	return float32(journey / steps * min(1, 2*(steps-float64(step))/steps))
}

func (p *Painter) target(r Request, random *draws.Stream) []float32 {
	target := make([]float32, len(p.emphasis))
	if r.Varied {
		random.Normals(target)
		for i, e := range p.emphasis {
			target[i] *= e
		}
		linalg.Stretch(target, variation)
	}
	kernel.AddScaled(target, 1, r.Motif.Features)
	linalg.Stretch(target, math.Sqrt(float64(len(target))))
	return target
}

// levels are a finished picture's bytes; black where it has no numbers.
func (p *Painter) levels(picture []float32) []uint8 {
	values, image := make([]float32, p.toImage.To.Len()), make([]uint8, p.toImage.To.Len())
	resample.Scale(p.toImage, values, picture)
	for i, v := range values {
		if v > 0 {
			image[i] = uint8(float32(255*min(v, 1)) + 0.5)
		}
	}
	return image
}

// picture is an image while it is painted.
type picture struct {
	*canvas
	start, image, view []float32
	made, slope        []float32 // the strokes and their gradient
	adam               *optim.Adam
	random             *draws.Stream
	dx, dy             int // by which the last view was moved
}

func (p *Painter) begin(r Request) (*picture, error) {
	c := p.canvas
	start := make([]float32, c.shape.Len())
	resample.Scale(p.toCanvas, start, r.Motif.Thumbnail)
	for i, v := range start {
		start[i] = min(max(0.5+float32(contrast*(v-0.5)), 0), 1)
	}
	adam, err := optim.NewAdam(c.strokes(), optim.AdamConfig{Beta1: 0.9, Beta2: 0.99, Eps: 1e-8})
	return &picture{
		canvas: c, start: start, image: slices.Clone(start), view: make([]float32, len(start)),
		made: make([]float32, c.strokes()), slope: make([]float32, c.strokes()),
		adam: adam, random: draws.New(p.Key).Stream(r.Index, 0, draws.Start),
	}, err
}

// show returns the image in levels, moved by up to a pixel and with some grain: what survives
// both is no trick on the encoder.
func (p *picture) show() []float32 {
	p.dx, p.dy = p.random.Intn(3)-1, p.random.Intn(3)-1
	p.random.Normals(p.view)
	p.moved(p.dx, p.dy, func(at, from int) { p.view[at] = 255 * (p.image[from] + float32(grain*p.view[at])) })
	return p.view
}

// correct takes a step against the gradient of what show returned.
func (p *picture) correct(seen []float32, rate float32) error {
	gradient := make([]float32, len(seen))
	p.moved(p.dx, p.dy, func(at, from int) { gradient[from] += float32(255 * seen[at]) })
	p.addPenalties(gradient, p.image, p.start)
	p.pullBack(p.slope, gradient)
	if err := p.adam.Step(p.made, p.slope, rate); err != nil {
		return err
	}
	copy(p.image, p.start)
	p.paint(p.image, p.made)
	return nil
}
