package encoder

import (
	"errors"
	"maps"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/device/numeric/resample"
	"github.com/dploda/dploda/internal/format/safetensors"
)

// Slope says how to change an image so that its features turn towards a target: it is the
// gradient, by the pixels, of one less the correlation of the two. Goroutines may share it.
type Slope struct {
	network     *Network
	exe         device.Executable
	scale, back *resample.Scaler
}

const (
	targetInput   = "target"
	weightInput   = "weight"
	imageGradient = "slope"
)

// Invertible says why images cannot be found again from the features, if they cannot.
func (n *Network) Invertible() error {
	if n.stages == 0 {
		return errors.New("only the first stages of a ResNet keep enough of an image: make the base with knowledge.stages: 2")
	}
	const mostPooling = 1 << 26 // weights of the convolution that takes the cells' means
	if s, cells := n.planes(), n.cells(); s.C*s.Len()/(cells*cells) > mostPooling {
		return errors.New("its planes are too large to paint with: make the base with a smaller knowledge.side, or a resnet18")
	}
	return nil
}

// SlopeOn puts the slope for images of a shape on a device. Each dimension of the features is
// multiplied by its emphasis.
func (e *Encoder) SlopeOn(dev device.Device, image device.Shape, emphasis []float32) (*Slope, error) {
	if err := errors.Join(e.Invertible(), e.Fits(image)); err != nil {
		return nil, err
	}
	g, pixels, last, err := e.graph()
	if err != nil {
		return nil, err
	}
	g.weights = maps.Clone(g.weights)
	features := g.standardised(e.project(g, last, emphasis))
	loss := g.MSE(features, g.Input(targetInput, g.Shape(features)), g.Input(weightInput, device.Shape{C: 1, H: 1, W: 1}))
	list, err := g.InputGradient(imageGradient, loss, pixels)
	if err != nil {
		return nil, err
	}
	exe, err := compile(dev, list, g.weights)
	scale := resample.New(image, e.Input.H, e.Input.W)
	return &Slope{e.Network, exe, scale, scale.Adjoint()}, err
}

// constant declares a parameter that no file has.
func (g *graph) constant(name string, values []float32, dims ...int) device.ParamID {
	g.weights[name] = safetensors.Tensor{Data: values}
	return g.Param(name, false, dims...)
}

// project pools and whitens on the device, as two convolutions.
func (e *Encoder) project(g *graph, last device.Value, emphasis []float32) device.Value {
	s, cells, width := g.Shape(last), e.cells(), e.Width()
	side := s.H / cells
	cell, means := slices.Repeat([]float32{1 / float32(side*side)}, side*side), make([]float32, s.C*s.C*side*side)
	for c := range s.C {
		copy(means[(c*s.C+c)*len(cell):], cell)
	}
	pooled := g.Conv2D(last, g.constant("pool", means, s.C, s.C, side, side), device.NoParam, device.Conv{Stride: side})

	weights, bias := make([]float32, len(emphasis)*width), e.whitened(make([]float64, width))
	for d, factor := range emphasis {
		bias[d] *= factor
		for k, w := range e.whitening {
			weights[d*width+k] = factor * w[d]
		}
	}
	return g.Conv2D(pooled, g.constant("whiten", weights, len(bias), s.C, cells, cells), g.constant("shift", bias, len(bias)), device.Conv{})
}

// standardised gives a vector mean 0 and variance 1.
func (g *graph) standardised(x device.Value) device.Value {
	n := g.Shape(x).C
	return g.GroupNorm(x, g.constant("ones", slices.Repeat([]float32{1}, n), n), g.constant("zeros", make([]float32, n), n), 1, normEps, false)
}

// SlopeStream has an image in each of the device's lanes. It is for one goroutine.
type SlopeStream struct {
	*Slope
	stream   device.Stream
	gradient []float32 // of the network's input
}

// NewStream allocates one.
func (s *Slope) NewStream() (*SlopeStream, error) {
	stream, err := s.exe.NewStream()
	return &SlopeStream{s, stream, make([]float32, s.network.Input.Len())}, err
}

// Aim sets a lane's target, whose values have a mean square of 1.
func (s *SlopeStream) Aim(lane int, target []float32) error {
	const half = 0.5 // of a squared distance of 2 - 2·correlation
	return errors.Join(s.stream.SetInput(targetInput, lane, target), s.stream.SetInput(weightInput, lane, []float32{half}))
}

// Gradients replaces images, of levels 0 to 255 and one for each of the first lanes, by their gradients.
func (s *SlopeStream) Gradients(images [][]float32) error {
	n := s.network
	for lane, image := range images {
		if err := s.stream.SetInput(imageInput, lane, input(n, s.scale, image)); err != nil {
			return err
		}
	}
	if err := s.stream.Run(); err != nil {
		return err
	}
	plane := n.Input.H * n.Input.W
	for lane, image := range images {
		if err := s.stream.Output(imageGradient, lane, s.gradient); err != nil {
			return err
		}
		scaled := make([]float32, s.back.From.Len())
		for c, std := range n.std {
			kernel.AddScaled(scaled[min(c, s.back.From.C-1)*plane:][:plane], 1/(255*std), s.gradient[c*plane:][:plane])
		}
		resample.Scale(s.back, image, scaled)
	}
	return nil
}
