package classifier

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/nn/augment"
	"github.com/dploda/dploda/internal/nn/draws"
)

// Tanh is the network that DP-SGD trains on private images. It is small, because each parameter
// gets noise; tanh bounds what clipping has to cut (Papernot et al. 2021, arXiv 2007.14191); and
// group normalisation mixes no examples (De et al. 2022, arXiv 2204.13650).
const Tanh Network = "tanh-cnn"

// lossOutput is each example's loss in the list of a Direct.
const lossOutput = "loss"

// tanhLayers builds the layers before the last: two convolutions and a dense layer of 32, each with group normalisation
// and tanh. For 28x28 grey images and 10 classes the network has 26,170 parameters.
func tanhLayers(b *device.Builder, x device.Value) device.Value {
	const groups, mostSide = 4, 5 // of what the dense layer spans, which has most parameters
	convolve := func(name string, x device.Value, out, rows, columns int, c device.Conv) device.Value {
		return b.Conv2D(x, b.Param(name+".weight", true, out, b.Shape(x).C, rows, columns), b.Param(name+".bias", true, out), c)
	}
	activate := func(name string, x device.Value) device.Value {
		c := b.Shape(x).C
		return b.Tanh(b.GroupNorm(x, b.Param(name+".weight", true, c), b.Param(name+".bias", true, c), groups, 1e-5, false))
	}
	x = activate("norm1", b.MaxPool2(convolve("conv1", x, 16, 8, 8, device.Conv{Stride: 2, Top: 3, Left: 3, Bottom: 3, Right: 3})))
	x = convolve("conv2", x, 32, min(4, b.Shape(x).H), min(4, b.Shape(x).W), device.Conv{})
	for min(b.Shape(x).H, b.Shape(x).W) > mostSide {
		x = b.MaxPool2(x)
	}
	x = activate("norm2", x)
	return activate("norm3", convolve("dense", x, 32, b.Shape(x).H, b.Shape(x).W, device.Conv{}))
}

// Direct is what DP-SGD needs of the network Tanh.
type Direct struct {
	Spec
	// List gives each example's own gradient and, as "loss", its loss times the input "weight".
	List *device.OpList
	// Augment and Mirror make the copies of an image differ.
	Augment augment.Affine
	Mirror  bool

	net *net
}

// NewDirect builds the network for so many classes of images of a shape.
func NewDirect(shape device.Shape, classes int) (*Direct, error) {
	n, err := newNet(Tanh, shape, classes)
	if err != nil {
		return nil, err
	}
	b := device.NewBuilder()
	loss := n.loss(b, b.Input(imageInput, n.shape))
	b.Output(lossOutput, loss)
	list, err := b.Gradient(loss, device.PerExample)
	return &Direct{Spec: Spec{Tanh, shape, classes}, List: list, net: n}, err
}

// Initial returns the weights before the first step.
func (t *Direct) Initial(seed uint64) []float32 {
	return t.net.initial(draws.New(draws.SeedKey(seed, "direct classifier")))
}

// Feed puts copy k of example id into a lane: a function of the image, its label and the draws
// of (id, k) alone. It may be called from several goroutines.
func (t *Direct) Feed(s device.Stream, lane int, d *draws.Draws, id uint32, k int, image []uint8, label int) error {
	values := make([]float32, 2*len(image)+t.Classes)
	pixels, warped, target := values[:len(image)], values[len(image):2*len(image)], values[2*len(image):]
	linalg.Levels(pixels, image)
	stream := d.Stream(uint64(id), uint16(k), draws.Augment)
	if t.Mirror && stream.Intn(2) == 1 {
		augment.Mirror(pixels, t.Shape)
	}
	if t.Augment != (augment.Affine{}) {
		t.Augment.Apply(warped, pixels, t.Shape, stream)
		pixels = warped
	}
	if err := s.SetInput(imageInput, lane, pixels); err != nil {
		return err
	}
	target[label] = 1
	return s.SetInput(targetInput, lane, target)
}
