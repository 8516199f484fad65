// Package denoiser is the one interface between a denoising network and all that trains, samples or
// exports it. A family of networks, such as package unet, implements Config; a Base is a Config with
// its weights.
//
// What takes an op list or an executable is dploda's own: other programs draw with package
// sampling.
package denoiser

import (
	"encoding/json"
	"fmt"

	"github.com/dploda/dploda/internal/device"
)

// Config is a network without its weights, as its config.json describes it. It is a value: no method changes it.
type Config interface {
	// MarshalJSON writes config.json, equal bytes for equal configs: they are part of a base's hash.
	json.Marshaler
	// Validate checks that the network can be built. Its errors name config.json's keys.
	Validate() error
	Layout() Layout
	// Forward records the pass of one example, from the inputs InputSample, InputTime and, where the
	// network is conditional, InputClass. It returns the prediction.
	Forward(g *Graph) device.Value
	// TimeTable returns the value of InputTime for each of the timesteps 0 to T-1.
	TimeTable(timesteps int) [][]float32
	// Resized is the same network for samples of another size.
	Resized(height, width int) Config
	// WithClasses is the same network with a class embedding of that many rows.
	WithClasses(rows int) Config
}

// Parser reads the config.json of a family. The notes say what was accepted without effect.
type Parser func(content []byte) (c Config, notes []string, err error)

// Layout is what the users of a network need to know of it.
type Layout struct {
	Library, Class string // where the network comes from, such as diffusers' UNet2DModel
	Height, Width  int    // of the sample and the prediction
	InChannels     int    // of the sample; conditioning images ride in channels beyond OutChannels
	OutChannels    int    // of the prediction
	SideMultiple   int    // divides every height and width that the network can take
	PromptWidth    int    // features of a prompt's tokens; 0: it takes no prompts
	ClassRows      int    // of its own class embedding; 0: it has none
	Levels         []int  // the channels of each resolution, from the finest
	Variance       bool   // in its own library it also predicts a variance, in as many channels again
	UnitRange      bool   // the images that it learnt from go from 0 to 1, not from -1 to 1
}

// The libraries of networks.
const (
	Diffusers = "diffusers"
	MONAI     = "monai"
)

// The names of a network's inputs in its op list.
const (
	InputSample = "sample" // {InChannels, Height, Width}
	InputTime   = "time"   // a row of TimeTable
	InputClass  = "class"  // an index; absent in an unconditional network
)

// MaxClassRows bounds a class embedding.
const MaxClassRows = 1 << 20

// Options say what is trained and what is attached to the network.
type Options struct {
	// Trainable says which modules' own tensors are trained; nil: none.
	Trainable func(Module) bool
	// Adapt is given every convolution and linear layer with its input x and
	// output y and returns what takes y's place; nil: nothing is attached.
	Adapt func(b *device.Builder, m Module, x, y device.Value) device.Value
	// ClassRows > 0 puts a fresh trainable class embedding of that many rows
	// in the place of the config's own.
	ClassRows int
	// TruncateClassGradient takes the class embedding's gradient only through the residual blocks from
	// the first trained or adapted layer on, so that the backward pass ends there. All blocks still use it.
	TruncateClassGradient bool
	// ClassGradientScale, unless 0, multiplies the class embedding's gradient. The prediction stays.
	ClassGradientScale float32
}

// Net is a network in a Builder.
type Net struct {
	Prediction  device.Value // {OutChannels, Height, Width}
	Class       device.Index // if Conditional
	Conditional bool
	Modules     []Module // in the order of their declaration, without what Adapt attached
}

// Parameters lists the tensors of the network itself in the order of their
// declaration, which with everything trainable is that of the flat vector.
func (n *Net) Parameters() []Parameter {
	var all []Parameter
	for _, m := range n.Modules {
		all = append(all, m.Parameters()...)
	}
	return all
}

// Build records the network's forward pass in b.
func Build(b *device.Builder, c Config, opts Options) (*Net, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	if opts.ClassRows < 0 || opts.ClassRows > MaxClassRows {
		return nil, fmt.Errorf("a class embedding of %d rows is outside 1 to %d", opts.ClassRows, MaxClassRows)
	}
	g := &Graph{B: b, Options: opts}
	g.net.Prediction = c.Forward(g)
	return &g.net, nil
}

// Parameters lists the tensors of a config's network.
func Parameters(c Config) ([]Parameter, error) {
	net, err := Build(device.NewBuilder(), c, Options{})
	if err != nil {
		return nil, err
	}
	return net.Parameters(), nil
}

// Modules lists the layers of a config's network.
func Modules(c Config) ([]Module, error) {
	net, err := Build(device.NewBuilder(), c, Options{})
	if err != nil {
		return nil, err
	}
	return net.Modules, nil
}
