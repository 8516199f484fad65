package diffusion

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/nn/draws"
)

// The names of a denoiser's inputs and output.
const (
	SampleInput = "sample"     // x_t in the grid's order, then the prototype channels
	TimeInput   = "time"       // the embedding of the timestep
	ClassIndex  = "class"      // the class embedding's row
	OutputName  = "prediction" // as Prediction says
)

// Denoiser is the network that a sampler evaluates.
type Denoiser struct {
	Adapted device.Executable // forward list of base and adapters
	// Base replaces Adapted at timesteps outside Times; nil when the adapters
	// are used throughout, and there is no autoguidance.
	Base  device.Executable
	Times Range
	Lanes int
	// Time holds the time input of each timestep.
	Time              [][]float32
	Unconditional     bool // the network takes no class
	NoLabel           int  // the class embedding's row for "no label"; without one there is no guidance
	PrototypeChannels int
}

// Request asks for one image.
type Request struct {
	Index     uint64    // names the image's random numbers
	Class     int       // row of the class embedding
	Prototype []float32 // PrototypeChannels x grid; nil for none
	// Start, unless nil, is an image from -1 to 1, or a latent, that is noised to timestep From and
	// denoised from there (Meng et al. 2022, SDEdit), with the adapters on throughout. All requests of
	// a call have one, or none. Where From is negative, it is the result as it is.
	Start []float32
	From  int
	// Guide, unless nil, changes each step's estimate of that image or latent in place.
	// Goroutines call those of different requests at once. All requests of a call have one, or none.
	Guide func(estimate []float32)
}

// Decoder makes images of latents.
type Decoder interface {
	// Decode lends out the image of each latent, as bytes in CHW order. Several goroutines
	// may call it at once.
	Decode(ctx context.Context, latents [][]float32, out func(i int, image []uint8)) error
}

// Sampler draws images from a denoiser.
type Sampler struct {
	Tables     *Tables
	Prediction Prediction
	Codec      Codec
	Decoder    Decoder // where the codec has latents
	Unrounded  bool    // images have 16-bit values, as Quantize makes them; a Decoder decides that itself
	Solver     Solver
	Steps      int
	Eta        float64
	// Guidance is w of classifier-free guidance (Ho and Salimans 2021, equation
	// 6): (1+w)·conditional - w·unconditional. 0 is the conditional prediction
	// alone and costs one evaluation a step instead of two.
	Guidance float32
	// Autoguidance takes the unconditional prediction from the Denoiser's Base, if it has one: a weaker
	// network guides (arXiv 2406.02507).
	Autoguidance bool
	// EndNoise is the noise of a start's last step over that of its first. With 0 it is too little to be seen.
	EndNoise float64
	Key      draws.Key
	Threads  int // each has a stream
	Loaders  int // goroutines that share the host's work on one stream's lanes; 0 means 1
}

// Sample draws the requested images and hands each, as bytes in CHW order, to
// out with its place in requests: from any goroutine, in any order, but never
// two at once; out must copy what it keeps. An image depends on the key, its
// request and the network alone, not on its company or on the threads. The first
// error, or ctx's end, stops the work.
func (s *Sampler) Sample(ctx context.Context, d *Denoiser, requests []Request, out func(i int, image []uint8)) error {
	steps, err := s.check(d, requests)
	if err != nil {
		return err
	}
	var mu sync.Mutex
	deliver := func(i int, image []uint8) {
		mu.Lock()
		defer mu.Unlock()
		out(i, image)
	}
	groups := make(chan int)
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		defer close(groups)
		for first := 0; first < len(requests); first += d.Lanes {
			select {
			case groups <- first:
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		return nil
	})
	streams := min(d.Adapted.Memory().Streams(s.Threads), (len(requests)+d.Lanes-1)/d.Lanes)
	threads := device.NewThreads(s.Threads, streams)
	for range streams {
		g.Go(func() error {
			defer threads.Done()
			group, err := newGroup(s, d, steps)
			if err != nil {
				return err
			}
			defer device.Recycle(d.Adapted, group.adapted)
			defer device.Recycle(d.Base, group.base)
			threads.Lend(group.adapted)
			threads.Lend(group.base)
			for first := range groups {
				last := min(first+d.Lanes, len(requests))
				if err := group.sample(ctx, requests[first:last], func(lane int, image []uint8) { deliver(first+lane, image) }); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return g.Wait()
}

func (s *Sampler) check(d *Denoiser, requests []Request) ([]Step, error) {
	if err := s.Codec.Validate(); err != nil {
		return nil, err
	}
	if err := s.Prediction.Validate(); err != nil {
		return nil, err
	}
	if s.Codec.latent() && s.Decoder == nil {
		return nil, errors.New("a network that draws latents needs a decoder")
	}
	if d.Lanes < 1 || len(d.Time) != s.Tables.Timesteps() {
		return nil, fmt.Errorf("a denoiser needs at least one lane and a time input for each of %d timesteps, but has %d and %d", s.Tables.Timesteps(), d.Lanes, len(d.Time))
	}
	if s.Guidance != 0 && (d.Unconditional || d.NoLabel < 0) {
		return nil, fmt.Errorf("guidance needs a network that knows classes and a row for \"no label\"")
	}
	if !(s.EndNoise >= 0 && s.EndNoise <= 1) {
		return nil, fmt.Errorf("the last step's fraction of the noise must lie in [0, 1], but is %v", s.EndNoise)
	}
	grid := s.Codec.Grid()
	for i, r := range requests {
		if want := d.PrototypeChannels * grid.H * grid.W; r.Prototype != nil && len(r.Prototype) != want {
			return nil, fmt.Errorf("request %d has %d values of prototype, but the denoiser needs %d", i, len(r.Prototype), want)
		}
		if (r.Start == nil) != (requests[0].Start == nil) || (r.From < 0) != (requests[0].From < 0) || (r.Guide == nil) != (requests[0].Guide == nil) {
			return nil, fmt.Errorf("request %d starts in another way than the first", i)
		}
		if want := cmp.Or(s.Codec.Latent, s.Codec.Image).Len(); r.Start != nil && (len(r.Start) != want || r.From >= s.Tables.Timesteps()) {
			return nil, fmt.Errorf("request %d starts from %d values at timestep %d, but the network takes %d and has %d timesteps", i, len(r.Start), r.From, want, s.Tables.Timesteps())
		}
	}
	return Steps(s.Tables, s.Solver, s.Steps, s.Eta)
}
