package statistics

import (
	"cmp"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/nn/vit"
)

// The names of a graph's inputs.
const ImageName, BoxName = "image", "box"

// A Graph records an op list on an image, and keeps the values of its parameters.
type Graph struct {
	*device.Builder
	Image   device.Value
	Encoder *vit.Model // the run's, or nil
	// Steers says that the op list moves synthetic images. Any other list may see private images, and uses the
	// encoder's own arithmetic.
	Steers   bool
	Cohort   int          // the number of consecutive lanes that are steered together
	Regional RegionalPass // nil unless the list steers regions too
	box      device.Value
	set      []func(device.Executable) error
	err      error
}

// NewGraph returns an empty graph whose input is an image of this shape.
func NewGraph(shape device.Shape, encoder *vit.Model) *Graph {
	b := device.NewBuilder()
	return &Graph{Builder: b, Image: b.Input(ImageName, shape), Encoder: encoder, Cohort: 1, box: device.NoValue}
}

// Constant declares a frozen parameter with its values.
func (g *Graph) Constant(name string, values []float32, dims ...int) device.ParamID {
	g.set = append(g.set, func(exe device.Executable) error { return exe.SetParam(name, values) })
	return g.Param(name, false, dims...)
}

// Box returns the input BoxName: the top, left, height and width of a crop of the image.
func (g *Graph) Box() device.Value {
	if g.box == device.NoValue {
		g.box = g.Input(BoxName, device.Shape{C: 4, H: 1, W: 1})
	}
	return g.box
}

// Cropped resamples the crop of Box to the given size.
func (g *Graph) Cropped(height, width int) device.Value {
	return g.Crop(g.Image, g.Box(), height, width)
}

// Network puts the encoder on the graph.
func (g *Graph) Network() *vit.Network {
	net := g.Encoder.On(g.Builder)
	g.set = append(g.set, net.SetParams)
	return net
}

// Fail keeps an error, unless it is nil, for Compile to return.
func (g *Graph) Fail(err error) { g.err = cmp.Or(g.err, err) }

// A Program is a compiled graph. Goroutines may share it.
type Program struct{ device.Executable }

// Compile also sets the parameters.
func (g *Graph) Compile(dev device.Device) (*Program, error) {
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
	return &Program{&device.Pool{Executable: exe}}, nil
}

// WithStream lends a stream, whose inputs may be those of its last use.
func (p *Program) WithStream(use func(device.Stream) error) error {
	stream, err := p.NewStream()
	if err != nil {
		return err
	}
	defer device.Recycle(p.Executable, stream)
	return use(stream)
}
