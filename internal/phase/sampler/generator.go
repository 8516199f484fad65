// Package sampler draws images from a base, an adapter and a chain of links. Each link comes from a
// file that a method released; the sampler names no method.
package sampler

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"iter"
	"sync"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/pretrained"
)

// Generator samples images from a base with what a run has put on it.
type Generator struct {
	Base       *pretrained.Base
	Adapter    *adapter.Adapter // nil: the base under its own public classes
	Encoder    *vit.Model       // the guide's, if it has one
	Chain      []Link
	Times      diffusion.Range // where the adapters are on
	Classes    []string
	Turn       []int          // image i has the class Turn[i % len(Turn)]; nil: all classes take turns
	Where      attributes.Row // every image gets the attribute values that are known here; may be nil
	WhereKinds map[int]bool   // every image has these kinds of region, or lacks them; may be nil

	Settings config.Sample // Settings.Images is ignored
	Key      draws.Key     // an image is a function of Key, its index and the model
	Threads  int
	Device   device.Device
	Trial    bool // see BeginTrial

	indexTurn sync.Once
	places    map[int][]int // the indices in Turn of each class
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
	err = d.Draw(ctx, Range(0, n), func(i int, image []uint8) error {
		copy(pixels[i*codec.Size():], g.Rounded(image))
		return nil
	})
	if err != nil {
		return nil, err
	}
	i := codec.Image
	return dataset.NewMemory(i.C, i.H, i.W, g.Classes, pixels, labels)
}

// Loaders is how many goroutines may share the host's work for one of the device's streams.
func (g *Generator) Loaders() int { return device.Loaders(g.Device, max(1, g.Threads)) }

// LabelSize is the number of probabilities that an image has: none without a Labeler.
func (g *Generator) LabelSize() int {
	if _, ok := First[Labeler](g); !ok {
		return 0
	}
	return len(g.Classes)
}

// Balance corrects the soft labels of a whole set, in place.
func (g *Generator) Balance(soft []float32) {
	if l, ok := First[Labeler](g); ok {
		l.Balance(g, soft)
	}
}

// Range yields the indices [from, to).
func Range(from, to int) iter.Seq[int] {
	return func(yield func(int) bool) {
		for i := from; i < to && yield(i); i++ {
		}
	}
}

// GridColumns is how many images of a class a picture shows.
const GridColumns = 8

// Denoiser compiles the network with the adapters. It also compiles it without them if autoguidance needs that, or if
// they are off at some timesteps.
func (g *Generator) Denoiser() (*diffusion.Denoiser, error) {
	d := &diffusion.Denoiser{
		Times: g.Times, Lanes: g.Device.Lanes(), NoLabel: len(g.Classes),
		Time:              g.Base.Config.TimeTable(g.Base.Traits.Timesteps),
		PrototypeChannels: g.Base.PrototypeChannels(),
	}
	var err error
	if g.Adapter == nil {
		d.Unconditional = g.Base.Layout().ClassRows == 0
		if !g.Base.Traits.NoLabelRow {
			d.NoLabel = -1
		}
		// An unconditional base takes any single name for all its images.
		if known := max(1, g.Base.PublicClasses()); known != len(g.Classes) {
			return nil, fmt.Errorf("the base has %d public classes, not %d", known, len(g.Classes))
		}
		d.Adapted, err = g.Network()
		return d, err
	}
	if d.Adapted, err = g.Network(); err != nil {
		return nil, err
	}
	if whole := (diffusion.Range{From: 0, To: g.Base.Traits.Timesteps}); g.Times != whole || g.Settings.Autoguidance {
		d.Base, err = g.compile(adapter.Spec{Kind: adapter.None, Classes: g.Adapter.Spec.Classes}, g.Adapter.SetOffParams)
	}
	return d, err
}

func (g *Generator) compile(spec adapter.Spec, set func(device.Executable, *device.OpList, *denoiser.Base) error) (device.Executable, error) {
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

// Network compiles the base with the adapter, if there is one.
func (g *Generator) Network() (device.Executable, error) {
	if g.Adapter != nil {
		return g.compile(g.Adapter.Spec, g.Adapter.SetParams)
	}
	return g.compile(adapter.Spec{Kind: adapter.None}, func(exe device.Executable, list *device.OpList, base *denoiser.Base) error {
		return base.SetParams(exe, list)
	})
}

// solverOf is a config's sampler as package diffusion names it.
func solverOf(name string) diffusion.Solver {
	if name == "dpm++" {
		return diffusion.DPM
	}
	return diffusion.Solver(name)
}

// Key derives the key of a run's images. With a seed it gives other images of the same model. The key is no secret,
// since it is applied only to released values.
func Key(runID [16]byte, seed *uint64) draws.Key {
	message := append([]byte("sample "), runID[:]...)
	if seed != nil {
		message = binary.LittleEndian.AppendUint64(message, *seed)
	}
	return draws.Key(sha256.Sum256(message))
}
