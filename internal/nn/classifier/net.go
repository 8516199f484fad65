// Package classifier is the downstream classifier that synthetic images are
// judged by: the small convolutional network of DPDM's protocol (Dockhorn et
// al. 2023, appendix) or a wide residual network, trained on synthetic images
// alone and scored on real ones; and the baselines beside it.
package classifier

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/warp"
	"github.com/dploda/dploda/internal/nn/draws"
)

// Network names an architecture.
type Network string

// The networks.
const (
	// CNN is three times convolution 3x3, ReLU and 2x2 maximum, then one linear
	// layer over all that is left. For 28x28 grey images and 10 classes it has
	// 104,202 parameters and 6 million multiply-adds.
	CNN Network = "cnn"
	// ContrastCNN is CNN on an image and its local contrast: see contrast.go.
	ContrastCNN Network = "cnn-contrast"
	// WRN is WRN-16-4 with group normalisation: see wrn.go.
	WRN Network = "wrn-16-4"
)

// Default returns the network for images of a shape.
func Default(shape device.Shape) Network {
	if max(shape.H, shape.W) > plainSide {
		return ContrastCNN
	}
	return CNN
}

// Networks lists the networks that Train can train.
var Networks = []Network{CNN, ContrastCNN, WRN}

// Describe is the network in words.
func (n Network) Describe() string {
	switch n {
	case WRN:
		return "WRN-16-4 with group normalisation"
	case ContrastCNN:
		return "CNN (32-64-128) with each pixel's local contrast as an extra input"
	case Tanh:
		return "tanh CNN with group normalisation"
	}
	return "CNN (32-64-128)"
}

// The sides of images that the networks take: three halvings must leave a
// pixel, and the CNN's last layer spans what is left. Images larger than
// plainSide pass through a stem first.
const (
	minSide   = 8
	plainSide = 64
	maxSide   = 512
)

// widths are the channels of the CNN's three convolutions.
var widths = [3]int{32, 64, 128}

const (
	imageInput  = "image"
	warpInput   = "warp"
	targetInput = "target"
	weightInput = "weight"
	logits      = "logits"
)

// net is a network's op lists and parameters.
type net struct {
	network  Network
	shape    device.Shape
	classes  int
	forward  *device.OpList
	gradient *device.OpList
}

// Check says why a network cannot tell so many classes of images of a shape
// apart, if it cannot.
func Check(network Network, shape device.Shape, classes int) error {
	switch {
	case network != Tanh && !slices.Contains(Networks, network):
		return fmt.Errorf("there is no classifier %q; known are %s", network, list(Networks))
	case shape.H < minSide || shape.W < minSide || shape.H > maxSide || shape.W > maxSide || shape.C < 1:
		return fmt.Errorf("the classifier takes images with sides of %d to %d pixels, not %dx%d of %d channels", minSide, maxSide, shape.H, shape.W, shape.C)
	case classes < 2:
		return fmt.Errorf("a classifier needs at least two classes, not %d", classes)
	}
	return nil
}

func list(networks []Network) string {
	names := make([]string, len(networks))
	for i, n := range networks {
		names[i] = string(n)
	}
	return strings.Join(names, ", ")
}

func newNet(network Network, shape device.Shape, classes int) (*net, error) {
	if err := Check(network, shape, classes); err != nil {
		return nil, err
	}
	n := &net{network: network, shape: shape, classes: classes}
	var err error
	b := device.NewBuilder()
	b.Output(logits, n.layers(b, n.image(b)))
	if n.forward, err = b.Forward(); err != nil {
		return nil, err
	}
	b = device.NewBuilder()
	n.gradient, err = b.Gradient(n.loss(b, n.image(b)), device.Summed)
	return n, err
}

// compile puts one of the network's op lists on a device, with the weights that are not trained.
func (n *net) compile(dev device.Device, list *device.OpList) (device.Executable, error) {
	exe, err := dev.Compile(list)
	if err != nil || n.network != ContrastCNN {
		return exe, err
	}
	return exe, setBoxFilter(exe, n.shape.C)
}

// image is the input that setImage sets.
func (n *net) image(b *device.Builder) device.Value {
	return b.WarpedInput(imageInput, n.shape, b.Input(warpInput, device.Shape{C: 4, H: 1, W: 1}))
}

func setImage(s device.Stream, lane int, pixels []uint8, augmentation warp.Similarity) error {
	return errors.Join(device.SetBytes(s, imageInput, lane, pixels), s.SetInput(warpInput, lane, augmentation[:]))
}

func (n *net) loss(b *device.Builder, image device.Value) device.Value {
	y := n.layers(b, image)
	return b.CrossEntropy(y, b.Input(targetInput, b.Shape(y)), b.Input(weightInput, device.Shape{C: 1, H: 1, W: 1}))
}

func (n *net) layers(b *device.Builder, image device.Value) device.Value {
	if n.network == ContrastCNN {
		image = withContrast(b, image)
	}
	x := stem(b, image)
	switch n.network {
	case WRN:
		return wideResidual(b, x, n.classes)
	case Tanh:
		x = tanhLayers(b, x)
	default:
		x = convolutions(b, x)
	}
	s := b.Shape(x)
	w, bias := b.Param("linear.weight", true, n.classes, s.C, s.H, s.W), b.Param("linear.bias", true, n.classes)
	return b.Conv2D(x, w, bias, device.Conv{Stride: 1})
}

// stem brings large images to 32 pixels or fewer, by a strided convolution whose patches overlap by
// half. Unlike scaling, it can learn to keep what fine textures tell.
func stem(b *device.Builder, x device.Value) device.Value {
	const channels, side = 16, 32
	s := b.Shape(x)
	if max(s.H, s.W) <= plainSide {
		return x
	}
	stride := min((max(s.H, s.W)+side-1)/side, min(s.H, s.W)/minSide)
	w, bias := b.Param("patches.weight", true, channels, s.C, 2*stride, 2*stride), b.Param("patches.bias", true, channels)
	before, after := stride/2, stride-stride/2
	return b.ReLU(b.Conv2D(x, w, bias, device.Conv{Stride: stride, Top: before, Left: before, Bottom: after, Right: after}))
}

// convolutions are the CNN's layers before the last.
func convolutions(b *device.Builder, x device.Value) device.Value {
	in := b.Shape(x).C
	for i, out := range widths {
		name := fmt.Sprintf("conv%d", i+1)
		w, bias := b.Param(name+".weight", true, out, in, 3, 3), b.Param(name+".bias", true, out)
		x = b.ReLU(b.MaxPool2(b.Conv2D(x, w, bias, device.Pad(1)))) // the two commute, and this ReLU is a quarter
		in = out
	}
	return x
}

// trained returns the parameters that training changes.
func (n *net) trained() []device.Param {
	return slices.DeleteFunc(slices.Clone(n.gradient.Params()), func(p device.Param) bool { return !p.Trainable })
}

// initial returns the parameters before the first step.
func (n *net) initial(d *draws.Draws) []float32 {
	flat := make([]float32, n.gradient.Trainable())
	fanIn := 1
	for i, p := range n.trained() {
		values := flat[p.Offset : p.Offset+p.Len()]
		if len(p.Dims) > 1 { // a weight; its bias follows it and has the same fan-in
			fanIn = p.Len() / p.Dims[0]
		}
		s := d.Stream(uint64(i), 0, draws.Init)
		if n.network == WRN || strings.HasPrefix(p.Name, "norm") {
			startResidual(values, p, fanIn, s)
			continue
		}
		bound := 1 / math.Sqrt(float64(fanIn)) // PyTorch's default
		for j := range values {
			values[j] = float32(s.Uniform(-bound, bound))
		}
	}
	return flat
}
