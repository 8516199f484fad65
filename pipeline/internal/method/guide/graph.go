package guide

import (
	"errors"
	"fmt"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/texture"
	"github.com/dploda/dploda/internal/vit"
)

// The names of the op lists' inputs and outputs.
const imageName, boxName, statisticsName = "image", "box", "statistics"

// A graph records an op list on an image, and keeps the values of its parameters.
type graph struct {
	*device.Builder
	image   device.Value
	encoder *vit.Model
	set     []func(device.Executable) error
	err     error
}

func newGraph(shape device.Shape, encoder *vit.Model) *graph {
	b := device.NewBuilder()
	return &graph{Builder: b, image: b.Input(imageName, shape), encoder: encoder}
}

func (g *graph) constant(name string, values []float32, dims ...int) device.ParamID {
	g.set = append(g.set, func(exe device.Executable) error { return exe.SetParam(name, values) })
	return g.Param(name, false, dims...)
}

// statistics are those of a model. A thumbnail has only the last of the texture statistics.
func (g *graph) statistics(m *model) device.Value {
	if m.encoding != nil {
		return g.encode(m.encoding)
	}
	p := m.pyramid
	if s := g.Shape(g.image); p.Levels[0].Size != [2]int{s.H, s.W} {
		p = p.Thumbnails()
	}
	whitening := m.whitening[len(m.whitening)-len(p.Levels)*texture.WhiteningSize:]
	return g.Texture(g.image, p, g.constant("whitening", whitening, len(p.Levels), texture.WhiteningSize))
}

func (g *graph) encode(e *encoding) device.Value {
	if g.encoder == nil || g.encoder.Hash != e.Hash {
		g.err = fmt.Errorf("the guide needs the encoder that it was trained with, whose SHA-256 is %s", e.Hash)
		return g.image
	}
	net := g.encoder.On(g.Builder)
	net.Damping = e.Damping
	g.set = append(g.set, net.SetParams)
	statistics, err := net.Features(g.Crop(g.image, g.Input(boxName, device.Shape{C: 4, H: 1, W: 1}), e.Size[0], e.Size[1]), e.Layers)
	g.err = errors.Join(g.err, err)
	return statistics
}

// A program is a compiled graph. Goroutines may share it.
type program struct{ device.Executable }

func (g *graph) compile(dev device.Device) (*program, error) {
	if g.err != nil {
		return nil, g.err
	}
	list, err := g.Forward()
	if err != nil {
		return nil, err
	}
	exe, err := dev.Compile(list)
	if err != nil {
		return nil, err
	}
	for _, set := range g.set {
		if err := set(exe); err != nil {
			return nil, err
		}
	}
	return &program{&device.Pool{Executable: exe}}, nil
}

// withStream lends a stream, whose inputs may be those of its last use.
func (p *program) withStream(use func(device.Stream) error) error {
	stream, err := p.NewStream()
	if err != nil {
		return err
	}
	defer device.Recycle(p.Executable, stream)
	return use(stream)
}
