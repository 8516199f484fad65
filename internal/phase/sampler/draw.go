package sampler

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"maps"
	"math"
	"slices"
	"sync"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/resample"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/model/diffusion"
)

// Compiled is a generator whose networks are on its device.
type Compiled struct {
	*Generator
	Sampler   *diffusion.Sampler
	Denoiser  *diffusion.Denoiser
	renderers map[string]Renderer // of the suppliers, by origin
	steering  Steering            // nil without a Steerer
	label     LabelFunc           // nil without soft labels
}

// Compile compiles the networks for the generator's device.
func (g *Generator) Compile() (_ *Compiled, err error) {
	c := &Compiled{Generator: g, renderers: map[string]Renderer{}, Sampler: &diffusion.Sampler{
		Prediction: g.Base.Traits.Prediction, Codec: g.Base.Thumbnails().Codec(),
		Solver: solverOf(g.Settings.Sampler), Steps: g.Settings.Steps, Eta: g.Settings.Eta,
		Guidance: float32(g.Settings.Guidance), Autoguidance: g.Settings.Autoguidance, EndNoise: g.endNoise(),
		Key: g.Key, Threads: g.Device.Streams(g.Threads), Loaders: g.Loaders(), Unrounded: g.Settings.Unrounded && g.networkIsLast(),
	}}
	if c.Denoiser, err = g.Denoiser(); err != nil {
		return nil, err
	}
	c.Denoiser.Adapted = &device.Pool{Executable: c.Denoiser.Adapted}
	if c.Denoiser.Base != nil {
		c.Denoiser.Base = &device.Pool{Executable: c.Denoiser.Base}
	}
	if c.Sampler.Tables, err = g.Base.Traits.Tables(); err != nil {
		return nil, err
	}
	if a := g.Base.Autoencoder; a != nil {
		decoder, err := a.Decoder(g.Device, max(1, g.Threads), g.Base.Codec().Image)
		if err != nil {
			return nil, err
		}
		decoder.Unrounded = c.Sampler.Unrounded
		c.Sampler.Decoder = decoder
	}
	for _, s := range Links[Supplier](g) {
		if c.renderers[s.Origin()], err = s.Renderer(g); err != nil {
			return nil, err
		}
		if g.Settings.Unrounded {
			c.renderers[s.Origin()] = widened(c.renderers[s.Origin()])
		}
	}
	if c.steering, err = g.compileSteering(); err != nil {
		return nil, err
	}
	if l, ok := First[Labeler](g); ok {
		c.label, err = l.Labels(g)
	}
	return c, err
}

// compileSteering returns nil without a Steerer.
func (g *Generator) compileSteering() (Steering, error) {
	s, ok := First[Steerer](g)
	if !ok {
		return nil, nil
	}
	if err := g.CheckLanes(s.CohortSize()); err != nil {
		return nil, err
	}
	return s.Compile(g)
}

// CheckLanes refuses a device that has no room for a cohort.
func (g *Generator) CheckLanes(cohortSize int) error {
	if lanes := g.Device.Lanes(); lanes < cohortSize {
		return fmt.Errorf("%d images are steered together, and the device takes only %d at once: raise its batch", cohortSize, lanes)
	}
	return nil
}

// Close frees the device's memory of the network and the steering.
func (c *Compiled) Close() {
	device.Close(c.Denoiser.Adapted)
	device.Close(c.Denoiser.Base)
	if c.steering != nil {
		c.steering.Close()
	}
}

// batchGroups is how many groups of lanes each thread samples between two barriers: enough to
// hide the wait, and too few for the requests to take much memory.
const batchGroups = 64

// Draw makes the images of the given indices and hands them to out in any order, but never two
// at once. The first error ends the work.
func (c *Compiled) Draw(ctx context.Context, indices iter.Seq[int], out Sink) error {
	renderers := map[string]Renderer{OriginDrawn: {batchGroups * max(c.Sampler.Threads, 1) * c.Denoiser.Lanes, denoise}}
	if _, ok := First[Steerer](c.Generator); ok {
		renderers[OriginDrawn] = Renderer{math.MaxInt, drawCohorts} // a batch's end would cut cohorts
	}
	maps.Copy(renderers, c.renderers)
	pending := map[string][]int{}
	for i := range indices {
		origin := c.Origin(i)
		if pending[origin] = append(pending[origin], i); len(pending[origin]) < renderers[origin].Batch {
			continue
		}
		if err := renderers[origin].Render(ctx, c, pending[origin], out); err != nil {
			return err
		}
		delete(pending, origin)
	}
	for origin, batch := range pending {
		if err := renderers[origin].Render(ctx, c, batch, out); err != nil {
			return err
		}
	}
	return nil
}

func denoise(ctx context.Context, c *Compiled, indices []int, out Sink) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var failed error
	enlarge := newEnlarger(c.Sampler.Codec.Image, c.Base.Codec().Image, c.Settings.Unrounded)
	err := c.Sampler.Sample(ctx, c.Denoiser, c.Requests(indices), func(i int, image []uint8) {
		if failed != nil {
			return
		}
		if failed = out(indices[i], enlarge(image)); failed != nil {
			cancel()
		}
	})
	return cmp.Or(failed, err)
}

// newEnlarger returns a function that interpolates a thumbnail to the full size, for a chain without a Steerer. The
// function reuses its result's memory.
func newEnlarger(from, to device.Shape, unrounded bool) func([]uint8) []uint8 {
	if from == to {
		return func(image []uint8) []uint8 { return image }
	}
	scaler := resample.New(from, to.H, to.W)
	small, large, pixels := make([]float32, from.Len()), make([]float32, to.Len()), make([]uint8, to.Len())
	return func(image []uint8) []uint8 {
		diffusion.Levels(small, image)
		resample.Scale(scaler, large, small)
		pixels = diffusion.Quantize(pixels[:0], large, unrounded)
		return pixels
	}
}

// Requests passes the images of the given indices through the chain's starters and conditioners.
func (c *Compiled) Requests(indices []int) []diffusion.Request {
	requests := make([]diffusion.Request, len(indices))
	starters, conditioners := Links[Starter](c.Generator), Links[Conditioner](c.Generator)
	for at, i := range indices {
		requests[at] = diffusion.Request{Index: uint64(i), Class: c.Class(i)}
	}
	var wg sync.WaitGroup
	for chunk := range slices.Chunk(requests, len(requests)/max(1, c.Threads)+1) {
		wg.Go(func() {
			random := draws.New(c.Key)
			for i := range chunk {
				for _, link := range starters {
					link.Start(c, &chunk[i], random)
				}
				for _, link := range conditioners {
					link.Condition(c, &chunk[i], random)
				}
			}
		})
	}
	wg.Wait()
	return requests
}

// Timestep returns the timestep whose noise level is noise times spread, the spread of an image's start. It returns -1
// if noise is 0.
func (c *Compiled) Timestep(noise, spread float64) int {
	if noise == 0 {
		return -1
	}
	spread *= c.Sampler.Codec.NoiseGain()
	return min(c.Sampler.Tables.TimestepOf(noise*spread), c.Times.To-1)
}

// Label calls the chain's LabelFunc, or returns nil if it has none. Pass the labels of a whole set to Balance
// afterwards.
func (c *Compiled) Label(ctx context.Context, first int, pixels []uint8) ([]float32, error) {
	if c.label == nil {
		return nil, nil
	}
	return c.label(ctx, c.Generator, first, pixels)
}
