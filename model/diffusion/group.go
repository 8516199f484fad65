package diffusion

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/system/watch"
)

// ErrNotNumbers says that no image comes of a network, whatever noise it begins with.
var ErrNotNumbers = errors.New("holds values that are not numbers; its weights are damaged or it diverged in training")

// group samples one image per lane of a stream.
type group struct {
	s       *Sampler
	d       *Denoiser
	steps   []Step
	draws   *draws.Draws
	adapted device.Stream
	base    device.Stream // nil: adapted throughout
	lanes   []lane
	loaders []loader
	bytes   []uint8
}

// loader is the scratch of one of the goroutines that share a group's lanes.
type loader struct {
	stream draws.Stream
	pixels []float32
}

// lane is one image under way.
type lane struct {
	steps       []Step
	x           []float32 // in the grid's order, then the prototype's channels
	clean, last []float32
	prediction  []float32
	guide       []float32 // unconditional prediction
	z           []float32
}

func newGroup(s *Sampler, d *Denoiser, steps []Step) (*group, error) {
	grid := s.Codec.Grid()
	n := grid.Len()
	g := &group{
		s: s, d: d, steps: steps, draws: draws.New(s.Key), lanes: make([]lane, d.Lanes),
		loaders: make([]loader, max(1, s.Loaders)), bytes: make([]uint8, s.Codec.Size()),
	}
	for i := range g.loaders {
		g.loaders[i].pixels = make([]float32, n)
	}
	for i := range g.lanes {
		g.lanes[i] = lane{
			x:     make([]float32, n+d.PrototypeChannels*grid.H*grid.W),
			clean: make([]float32, n), last: make([]float32, n),
			prediction: make([]float32, n), guide: make([]float32, n), z: make([]float32, n),
		}
	}
	var err error
	if g.adapted, err = d.Adapted.NewStream(); err != nil {
		return nil, err
	}
	if d.Base != nil {
		g.base, err = d.Base.NewStream()
	}
	return g, err
}

// sample draws the images of at most one request per lane.
func (g *group) sample(ctx context.Context, requests []Request, out func(lane int, image []uint8)) error {
	if err := g.eachLane(len(requests), func(w *loader, j int) error { return g.begin(w, &g.lanes[j], requests[j]) }); err != nil {
		return err
	}
	denoise := g.denoiseOnHost
	if g.staysOnDevice(requests[0]) {
		denoise = g.denoiseOnDevice
	}
	if err := denoise(ctx, requests); err != nil {
		return err
	}
	return g.finish(ctx, len(requests), out)
}

// denoiseOnHost takes all steps of the lanes, and gives the device only the network's evaluations.
func (g *group) denoiseOnHost(ctx context.Context, requests []Request) error {
	for i := range g.lanes[0].steps {
		if err := watch.Pulse(ctx); err != nil {
			return err
		}
		if err := g.predict(i, requests); err != nil {
			return err
		}
		if err := g.eachLane(len(requests), func(w *loader, j int) error { return g.advance(w, &g.lanes[j], requests[j], i) }); err != nil {
			return err
		}
	}
	return nil
}

func (g *group) eachLane(n int, do func(w *loader, lane int) error) error {
	return device.EachLane(n, len(g.loaders), func(goroutine, lane int) error { return do(&g.loaders[goroutine], lane) })
}

// begin fills a lane with pure noise or the request's noised start, and gives it its steps.
func (g *group) begin(w *loader, l *lane, r Request) (err error) {
	x := l.x[:g.s.Codec.Grid().Len()]
	g.draws.Open(&w.stream, r.Index, 0, draws.Start).Normals(x)
	if l.steps = g.steps; r.Start == nil {
		return nil
	}
	g.s.Codec.Expand(w.pixels, r.Start)
	if r.From < 0 {
		g.s.Codec.Unshuffle(x, w.pixels)
		l.steps = nil
		return nil
	}
	from := max(r.From, g.s.Steps-1)
	g.s.Codec.Unshuffle(l.z, w.pixels)
	AddNoise(x, l.z, x, g.s.Tables.Signal[from], g.s.Tables.Noise[from])
	l.steps, err = stepsAt(g.s.Tables, g.s.Solver, timesFrom(g.s.Tables, from, g.s.Steps, g.s.EndNoise), g.s.Eta)
	return err
}

// finish makes images of what the first lanes hold.
func (g *group) finish(ctx context.Context, lanes int, out func(lane int, image []uint8)) error {
	n := g.s.Codec.Grid().Len()
	if g.s.Codec.latent() {
		latents := make([][]float32, lanes)
		for i := range latents {
			latents[i] = g.lanes[i].z // the last step has used it
			g.s.Codec.Shuffle(latents[i], g.lanes[i].x[:n])
		}
		return g.s.Decoder.Decode(ctx, latents, out)
	}
	pixels := g.loaders[0].pixels
	for i := range lanes {
		g.s.Codec.Shuffle(pixels, g.lanes[i].x[:n])
		g.bytes = Quantize(g.bytes[:0], g.s.Codec.Reduce(pixels), g.s.Unrounded)
		out(i, g.bytes)
	}
	return nil
}

// network returns the stream that evaluates a step of images like r's: the base's outside the adapters' timesteps.
func (g *group) network(step int, r Request) device.Stream {
	if g.base != nil && r.Start == nil && !g.d.Times.Contains(g.steps[step].Timestep) {
		return g.base
	}
	return g.adapted
}

// predict leaves each lane's guided prediction for a step.
func (g *group) predict(step int, requests []Request) error {
	stream := g.network(step, requests[0])
	if err := g.evaluate(stream, step, requests, true); err != nil || g.s.Guidance == 0 {
		return err
	}
	for i := range requests {
		l := &g.lanes[i]
		l.guide, l.prediction = l.prediction, l.guide
	}
	if g.s.Autoguidance && g.base != nil {
		stream = g.base
	}
	if err := g.evaluate(stream, step, requests, false); err != nil {
		return err
	}
	w := g.s.Guidance
	for i := range requests {
		l := &g.lanes[i]
		kernel.Combine(l.prediction, 1+w, l.guide, -w, l.prediction)
	}
	return nil
}

// evaluate runs the network with the requests' conditions or with none.
func (g *group) evaluate(stream device.Stream, step int, requests []Request, conditional bool) error {
	n := g.s.Codec.Grid().Len()
	err := g.eachLane(len(requests), func(_ *loader, i int) error {
		l, class := &g.lanes[i], g.d.NoLabel
		clear(l.x[n:])
		if conditional {
			class = requests[i].Class
			copy(l.x[n:], requests[i].Prototype)
		}
		return cmp.Or(stream.SetInput(SampleInput, i, l.x), g.setConditions(stream, i, l.steps[step].Timestep, class))
	})
	if err == nil {
		err = stream.Run()
	}
	if err != nil {
		return err
	}
	return g.eachLane(len(requests), func(_ *loader, i int) error { return stream.Output(OutputName, i, g.lanes[i].prediction) })
}

func (g *group) setConditions(stream device.Stream, lane, timestep, class int) error {
	if err := stream.SetInput(TimeInput, lane, g.d.Time[timestep]); err != nil || g.d.Unconditional {
		return err
	}
	return stream.SetIndex(ClassIndex, lane, class)
}

// limit bounds an estimate of the clean image.
func (g *group) limit() float32 {
	if g.s.Codec.latent() {
		return math.MaxFloat32 // latents have no range
	}
	return 1
}

// advance takes step i of one lane from its prediction.
func (g *group) advance(w *loader, l *lane, r Request, i int) error {
	step, x := l.steps[i], l.x[:g.s.Codec.Grid().Len()]
	l.clean, l.last = l.last, l.clean
	t := step.Timestep
	g.s.Prediction.Clean(l.clean, x, l.prediction, g.s.Tables.Signal[t], g.s.Tables.Noise[t])
	if !kernel.Clamp(l.clean, g.limit()) {
		return fmt.Errorf("the network's prediction at timestep %d %w", t, ErrNotNumbers)
	}
	if c := g.s.Codec; r.Guide != nil {
		c.Shuffle(w.pixels, l.clean)
		estimate := c.Reduce(w.pixels)
		r.Guide(estimate)
		c.Expand(w.pixels, estimate)
		c.Unshuffle(l.clean, w.pixels)
	}
	if step.Noise != 0 {
		g.draws.Open(&w.stream, r.Index, uint16(i), draws.Step).Normals(l.z)
	}
	step.Advance(x, l.clean, l.last, l.z)
	return nil
}
