package encoder

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/resample"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/nn/batch"
)

// Images are bytes in the order [C][H][W].
type Images interface {
	Len() int
	Shape() (c, h, w int)
	Image(i int) []uint8
}

// Network maps an image to its pooled features: the means over the plane of the last
// layer's channels, or over its cells. It is read-only.
type Network struct {
	Architecture string       // a ResNet's name, SmallCNN, or that of Edges
	Name         string       // as who made it calls it, or what it was trained on
	Licence      string       // "" where its makers' folder says nothing
	Input        device.Shape // to which images are scaled
	stages       int          // of a ResNet that is cut short; else 0
	mean, std    []float32    // of the values that the network takes, pixels being in [0, 1]
	list         *device.OpList
	weights      map[string]safetensors.Tensor
}

const (
	imageInput = "image"
	planes     = "planes"
)

// build makes the op list and holds the weights against it.
func (n *Network) build() error {
	g, _, last, err := n.graph()
	if err != nil {
		return err
	}
	g.Output(planes, last)
	if n.list, err = g.Forward(); err != nil {
		return err
	}
	known := map[string]bool{}
	for _, p := range n.list.Params() {
		known[p.Name] = true
		t, ok := n.weights[p.Name]
		switch {
		case !ok:
			return fmt.Errorf("tensor %q of a %s is missing", p.Name, n.Architecture)
		case !slices.Equal(t.Dims, p.Dims) || len(t.Data) != p.Len():
			return fmt.Errorf("tensor %q has the dimensions %v where a %s asks for %v", p.Name, t.Dims, n.Architecture, p.Dims)
		case slices.ContainsFunc(t.Data, notFinite):
			return fmt.Errorf("tensor %q holds values that are not finite numbers: the file is damaged, or its training diverged", p.Name)
		}
	}
	for name := range n.weights {
		if !known[name] {
			return fmt.Errorf("tensor %q has no place in a %s", name, n.Architecture)
		}
	}
	return nil
}

// graph records the layers.
func (n *Network) graph() (g *graph, image, last device.Value, err error) {
	layers, err := layersOf(n.Architecture, n.stages)
	if err != nil {
		return nil, 0, 0, err
	}
	g = &graph{device.NewBuilder(), n.weights}
	image = g.Input(imageInput, n.Input)
	return g, image, layers(g, image), nil
}

// compile puts a list on a device, with the weights of its parameters.
func compile(dev device.Device, list *device.OpList, weights map[string]safetensors.Tensor) (device.Executable, error) {
	exe, err := dev.Compile(list)
	if err != nil {
		return nil, err
	}
	for _, p := range list.Params() {
		if err := exe.SetParam(p.Name, weights[p.Name].Data); err != nil {
			return nil, err
		}
	}
	return exe, nil
}

func notFinite(v float32) bool { return v-v != 0 }

func (n *Network) planes() device.Shape { return n.list.Shapes[n.list.Outputs[0].Value] }

// Fits says why images of a shape cannot be mapped, if they cannot.
func (n *Network) Fits(s device.Shape) error {
	if s.C != n.Input.C && s.C != 1 {
		return fmt.Errorf("%s takes images of %d channel(s) and not of %d", n.Name, n.Input.C, s.C)
	}
	return nil
}

// prepared is a network on a device. One call at a time.
type prepared struct {
	network *Network
	runner  *batch.Runner
}

func (n *Network) prepare(dev device.Device, threads int) (*prepared, error) {
	exe, err := compile(dev, n.list, n.weights)
	if err != nil {
		return nil, err
	}
	runner, err := batch.New(exe, dev, threads)
	return &prepared{n, runner}, err
}

// pooled calls each with the pooled features of the images with these ids and with their
// place in ids, in any order and from several goroutines. An image's features are the same
// bits for any threads and any company, within a kind of device.
func (r *prepared) pooled(ctx context.Context, images Images, ids []int, each func(i int, features []float64) error) error {
	c, h, w := images.Shape()
	n, from := r.network, device.Shape{C: c, H: h, W: w}
	if err := n.Fits(from); err != nil {
		return err
	}
	scale, out, pool := resample.New(from, n.Input.H, n.Input.W), n.planes(), n.pooling()
	load := func(s device.Stream, lane, i int) error {
		return s.SetInput(imageInput, lane, input(n, scale, images.Image(ids[i])))
	}
	read := func(s device.Stream, lane, i int) error {
		maps := make([]float32, out.Len())
		if err := s.Output(planes, lane, maps); err != nil {
			return err
		}
		return each(i, pool(maps))
	}
	return r.runner.Forward(ctx, len(ids), load, read)
}

// input is an image of levels 0 to 255 as the network takes it: scaled, normalised, and a grey
// one in each of its channels.
func input[T uint8 | float32](n *Network, scale *resample.Scaler, pixels []T) []float32 {
	values := make([]float32, n.Input.Len())
	resample.Scale(scale, values, pixels)
	plane := n.Input.H * n.Input.W
	for c := n.Input.C - 1; c >= 0; c-- {
		from := values[min(c, scale.From.C-1)*plane:][:plane]
		divisor, shift := 255*n.std[c], n.mean[c]/n.std[c]
		for i, v := range from {
			values[c*plane+i] = v/divisor - shift
		}
	}
	return values
}

var errNoNumber = errors.New("a feature of an image is no finite number: the encoder's weights are damaged or too large; download or train it again")

// graph is a Builder for networks whose weights are there.
type graph struct {
	*device.Builder
	weights map[string]safetensors.Tensor
}

// conv is a convolution with a bias; its output channels and its kernel are those of its
// weights.
func (g *graph) conv(x device.Value, name string, stride int) device.Value {
	dims := []int{1, g.Shape(x).C, 1, 1} // of a tensor that is missing, which build says
	if t := g.weights[name+".weight"]; len(t.Dims) == 4 && min(t.Dims[0], t.Dims[2], t.Dims[3]) > 0 {
		dims[0], dims[2], dims[3] = t.Dims[0], t.Dims[2], t.Dims[3]
	}
	pad := device.Pad(dims[2] / 2)
	pad.Stride = stride
	return g.Conv2D(x, g.Param(name+".weight", false, dims...), g.Param(name+".bias", false, dims[0]), pad)
}
