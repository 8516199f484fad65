// Package sampling draws images from a fine-tuned model, and writes the model in other
// formats. It needs what a run hands out and the base: no run, and nothing private.
package sampling

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"iter"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/distill"
	"github.com/dploda/dploda/model/draws"
	"github.com/dploda/dploda/model/encoder"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/model/prototype"
	"github.com/dploda/dploda/model/unet"
	"github.com/dploda/dploda/worker/task"
)

// Generator samples images from a base with what a run has put on it.
type Generator struct {
	Base     *pretrained.Base
	Adapter  *adapter.Adapter   // nil: the base under its own public classes
	Centers  *prototype.Centers // nil: no prototypes
	Teaching *Teaching          // nil: no soft labels, and no public images
	Times    diffusion.Range    // where the adapters are on
	Classes  []string
	Turn     []int // the classes of the images, in turn; nil: all classes

	Settings config.Sample // the number of images aside
	Key      draws.Key     // an image is a function of it, its index and the model
	Threads  int
	Device   device.Device

	starts *starts // nil: images start from pure noise
}

// Sample returns n images, of the classes in turn.
func (g *Generator) Sample(ctx context.Context, n int) (*dataset.Memory, error) {
	d, err := g.Compile()
	if err != nil {
		return nil, err
	}
	codec := g.Base.Codec()
	pixels, labels := make([]uint8, n*codec.Size()), make([]uint16, n)
	for i := range labels {
		labels[i] = uint16(g.Class(i))
	}
	err = d.Draw(ctx, UpTo(n), func(i int, image []uint8) error {
		copy(pixels[i*codec.Size():], image)
		return nil
	})
	if err != nil {
		return nil, err
	}
	i := codec.Image
	return dataset.NewMemory(i.C, i.H, i.W, g.Classes, pixels, labels)
}

// Class is that of image i.
func (g *Generator) Class(i int) int {
	if g.Turn != nil {
		return g.Turn[i%len(g.Turn)]
	}
	return i % len(g.Classes)
}

// Drawer is a generator whose network is compiled.
type Drawer struct {
	*Generator
	Sampler  *diffusion.Sampler
	Denoiser *diffusion.Denoiser
	mapper   *encoder.Mapper  // the teacher's
	painter  *distill.Painter // nil where no image is distilled
}

// Compile compiles the networks for the generator's device.
func (g *Generator) Compile() (*Drawer, error) {
	denoiser, err := g.denoiser()
	if err != nil {
		return nil, err
	}
	tables, err := g.Base.Traits.Tables()
	if err != nil {
		return nil, err
	}
	var mapper *encoder.Mapper
	if g.Teaching != nil {
		if mapper, err = g.Teaching.Encoder.On(g.Device, max(1, g.Threads)); err != nil {
			return nil, err
		}
	}
	painter, err := g.newPainter()
	if err != nil {
		return nil, err
	}
	var decoder diffusion.Decoder
	if a := g.Base.Autoencoder; a != nil {
		if decoder, err = a.Decoder(g.Device, max(1, g.Threads), g.Base.Codec().Image); err != nil {
			return nil, err
		}
	}
	return &Drawer{Generator: g, mapper: mapper, painter: painter, Denoiser: denoiser, Sampler: &diffusion.Sampler{
		Tables: tables, Prediction: g.Base.Traits.Prediction, Codec: g.Base.Codec(), Decoder: decoder,
		Kind: samplerKind(g.Settings.Sampler), Steps: g.Settings.Steps, Eta: g.Settings.Eta,
		Guidance: float32(g.Settings.Guidance), Key: g.Key, Threads: g.Device.Streams(g.Threads),
	}}, nil
}

// windowGroups is how many groups of lanes each thread samples between two
// moments at which threads wait for one another: so many that the wait is
// nothing, so few that what they ask for takes no memory.
const windowGroups = 64

// Draw samples the images of the given indices and hands each to out, as bytes
// in CHW order: in any order, but never two at once; out must copy what it
// keeps. Its first error ends the work.
func (d *Drawer) Draw(ctx context.Context, indices iter.Seq[int], out func(index int, image []uint8) error) error {
	drawn := window{size: windowGroups * max(d.Sampler.Threads, 1) * d.Denoiser.Lanes, make: func(some []int) error { return d.drawWindow(ctx, some, out) }}
	painted := window{make: func(some []int) error { return d.paintWindow(ctx, some, out) }}
	if d.painter != nil {
		painted.size = d.painter.AtOnce()
	}
	for i := range indices {
		var err error
		if d.IsDistilled(i) {
			err = painted.add(i)
		} else if image := d.publicImage(i); image != nil {
			err = cmp.Or(ctx.Err(), out(i, image))
		} else {
			err = drawn.add(i)
		}
		if err != nil {
			return err
		}
	}
	if err := painted.flush(); err != nil {
		return err
	}
	return drawn.flush()
}

// window collects the indices of images that are made together.
type window struct {
	size    int
	make    func(indices []int) error
	indices []int
}

func (w *window) add(i int) error {
	if w.indices = append(w.indices, i); len(w.indices) < w.size {
		return nil
	}
	return w.flush()
}

func (w *window) flush() error {
	if len(w.indices) == 0 {
		return nil
	}
	defer func() { w.indices = w.indices[:0] }()
	return w.make(w.indices)
}

func (d *Drawer) drawWindow(ctx context.Context, indices []int, out func(index int, image []uint8) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var failed error
	err := d.Sampler.Sample(ctx, d.Denoiser, d.requests(indices), func(i int, image []uint8) {
		if failed != nil {
			return
		}
		if failed = out(indices[i], image); failed != nil {
			cancel()
		}
	})
	if failed != nil {
		return failed // what ended the sampling
	}
	return err
}

// UpTo yields 0 to n-1.
func UpTo(n int) iter.Seq[int] {
	return func(yield func(int) bool) {
		for i := range n {
			if !yield(i) {
				return
			}
		}
	}
}

// requests asks for images; a class's prototypes are chosen by their weight.
func (d *Drawer) requests(indices []int) []diffusion.Request {
	requests := make([]diffusion.Request, len(indices))
	choice := draws.New(d.Key)
	channels := map[[2]int][]float32{}
	for at, i := range indices {
		class := d.Class(i)
		requests[at] = diffusion.Request{Index: uint64(i), Class: class}
		if d.starts != nil {
			d.start(&requests[at], choice)
		}
		if d.Centers == nil {
			continue
		}
		k := chooseCluster(d.Centers, class, choice.Stream(uint64(i), 0, draws.Prototype).Float64())
		channel := channels[[2]int{class, k}]
		if channel == nil {
			channel = make([]float32, d.Centers.Spec.Pixels())
			prototype.Channel(channel, d.Centers.Center(class, k))
			channels[[2]int{class, k}] = channel
		}
		requests[at].Prototype = channel
	}
	return requests
}

// chooseCluster maps a uniform number to a cluster of the class by weight.
func chooseCluster(c *prototype.Centers, class int, u float64) int {
	k := 0
	for ; k < c.Spec.Clusters-1; k++ {
		if u -= float64(c.Weights[class*c.Spec.Clusters+k]); u < 0 {
			break
		}
	}
	return k
}

// denoiser compiles the network with and, where they are switched off in a
// part of time, without the adapters.
func (g *Generator) denoiser() (*diffusion.Denoiser, error) {
	d := &diffusion.Denoiser{
		Times: g.Times, Lanes: g.Device.Lanes(), NoLabel: len(g.Classes),
		Time:              unet.TimeTable(g.Base.Config, g.Base.Traits.Timesteps),
		PrototypeChannels: g.Base.PrototypeChannels(),
	}
	var err error
	if g.Adapter == nil {
		d.Unconditional = g.Base.Config.NumClassEmbeds == 0
		if !g.Base.Traits.NoLabelRow {
			d.NoLabel = -1
		}
		d.Adapted, err = g.compilePlain()
		return d, err
	}
	if d.Adapted, err = g.compile(g.Adapter.Spec, g.Adapter.SetParams); err != nil {
		return nil, err
	}
	if whole := (diffusion.Range{From: 0, To: g.Base.Traits.Timesteps}); g.Times != whole {
		d.Base, err = g.compile(adapter.Spec{Kind: adapter.None, Classes: g.Adapter.Spec.Classes}, g.Adapter.SetOffParams)
	}
	return d, err
}

func (g *Generator) compile(spec adapter.Spec, set func(device.Executable, *device.OpList, *unet.Base) error) (device.Executable, error) {
	list, err := task.DenoiseList(g.Base.Config, spec)
	if err != nil {
		return nil, err
	}
	exe, err := g.Device.Compile(list)
	if err != nil {
		return nil, err
	}
	return exe, set(exe, list, g.Base.Base)
}

// compilePlain is the network as it was pre-trained, with its public classes;
// an unconditional one takes any single name for all its images.
func (g *Generator) compilePlain() (device.Executable, error) {
	if known := max(1, g.Base.PublicClasses()); known != len(g.Classes) {
		return nil, fmt.Errorf("the base has %d public classes, not %d", known, len(g.Classes))
	}
	return g.compile(adapter.Spec{Kind: adapter.None}, setPlain)
}

// setPlain loads a base's weights without an adapter.
func setPlain(exe device.Executable, list *device.OpList, base *unet.Base) error {
	return base.SetParams(exe, list)
}

// samplerKind is a config's sampler as package diffusion names it.
func samplerKind(name string) diffusion.Kind {
	if name == "dpm++" {
		return diffusion.DPM
	}
	return diffusion.Kind(name)
}

// Key gives each run its own images, and with a seed others of the same
// model. It is no secret: what it is applied to was released.
func Key(runID [16]byte, seed *uint64) draws.Key {
	message := append([]byte("sample "), runID[:]...)
	if seed != nil {
		message = binary.LittleEndian.AppendUint64(message, *seed)
	}
	return draws.Key(sha256.Sum256(message))
}
