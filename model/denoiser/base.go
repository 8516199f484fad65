package denoiser

import (
	"encoding/json"
	"fmt"
	"path/filepath"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/nn/diffusers"
)

// The files of a base model's folder, as diffusers names them.
const (
	ConfigFile  = diffusers.ConfigFile
	WeightsFile = diffusers.WeightsFile
)

// Base is a network with its weights, float32 in PyTorch's order.
type Base struct {
	Config   Config
	Notes    []string    // what config.json asked for that has no effect here
	Text     TextEncoder // of a text-to-image network
	Prompts  []string    // of the classes that were merged into such a network
	params   []Parameter
	tensors  map[string][]float32
	hash     func() (string, error) // remembers that of a base whose weights never change
	original *Base                  // of a Resized one
}

// Load reads a network's folder, whose config.json is for parse. Tensors that are missing,
// unknown or of other dimensions than the config asks for are errors. Old names
// of attention's layers (query, key, value, proj_attn) are accepted, and names of a
// network that was wrapped to be compiled or trained in parallel.
func Load(folder string, parse Parser) (*Base, error) {
	bare, err := LoadConfig(folder, parse)
	if err != nil {
		return nil, err
	}
	tensors, _, err := diffusers.ReadWeights(folder)
	if err != nil {
		return nil, err
	}
	base, err := FromTensors(bare.Config, tensors)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", diffusers.WeightsPath(folder), err)
	}
	base.Notes = bare.Notes
	return base, nil
}

// LoadConfig is Load without the weights.
func LoadConfig(folder string, parse Parser) (*Base, error) {
	path := filepath.Join(folder, ConfigFile)
	content, err := diffusers.ReadConfig(path)
	if err != nil {
		return nil, err
	}
	c, notes, err := parse(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return &Base{Config: c, Notes: notes}, nil
}

// FromTensors returns the base of a config and its tensors, in any order.
func FromTensors(c Config, tensors []safetensors.Tensor) (*Base, error) {
	params, err := Parameters(c)
	if err != nil {
		return nil, err
	}
	wanted := make([]device.Param, len(params))
	for i, p := range params {
		wanted[i] = device.Param{Name: p.Name, Dims: p.Dims}
	}
	values, err := diffusers.Match(wanted, tensors)
	if err != nil {
		return nil, err
	}
	return &Base{Config: c, params: params, tensors: values}, nil
}

// Layout is the config's. That of a Base without a network is zero.
func (b *Base) Layout() Layout {
	if b.Config == nil {
		return Layout{}
	}
	return b.Config.Layout()
}

// Tensor returns the values of a tensor, shared with the base; nil if it has
// none of the name.
func (b *Base) Tensor(name string) []float32 { return b.tensors[name] }

// Parameters lists the base's tensors in the order of the flat vector.
func (b *Base) Parameters() []Parameter { return b.params }

// Flat returns all weights in one vector, in the order in which a network with
// everything trainable takes them.
func (b *Base) Flat() []float32 {
	var flat []float32
	for _, p := range b.params {
		flat = append(flat, b.tensors[p.Name]...)
	}
	return flat
}

// SetFlat is the inverse of Flat; it copies.
func (b *Base) SetFlat(flat []float32) error {
	n := 0
	for _, p := range b.params {
		n += p.Len()
	}
	if len(flat) != n {
		return fmt.Errorf("denoiser: a vector of %d weights for a base of %d", len(flat), n)
	}
	for _, p := range b.params {
		copy(b.tensors[p.Name], flat)
		flat = flat[p.Len():]
	}
	return nil
}

// SetParams gives an executable of list the base's weights.
func (b *Base) SetParams(exe device.Executable, list *device.OpList) error {
	return b.SetPrompted(exe, list, b.Prompts)
}

// SetParams sets every parameter of an executable of list from the first
// lookup that has values of its size under its name.
func SetParams(exe device.Executable, list *device.OpList, lookups ...func(name string) []float32) error {
	for _, p := range list.Params() {
		values := find(p, lookups)
		if values == nil {
			return fmt.Errorf("denoiser: no values for parameter %q of dimensions %v", p.Name, p.Dims)
		}
		if err := exe.SetParam(p.Name, values); err != nil {
			return err
		}
	}
	return nil
}

func find(p device.Param, lookups []func(string) []float32) []float32 {
	for _, lookup := range lookups {
		if values := lookup(p.Name); len(values) == p.Len() {
			return values
		}
	}
	return nil
}

func (b *Base) list() []safetensors.Tensor {
	tensors := make([]safetensors.Tensor, len(b.params))
	for i, p := range b.params {
		tensors[i] = safetensors.Tensor{Name: p.Name, Dims: p.Dims, Data: b.tensors[p.Name]}
	}
	return tensors
}

// Save writes the folder, as diffusers' save_pretrained does. Equal bases
// give equal bytes.
func (b *Base) Save(folder string) error {
	config, err := b.configBytes()
	if err != nil {
		return err
	}
	return diffusers.Save(folder, config, b.list(), nil)
}

func (b *Base) configBytes() ([]byte, error) {
	content, err := json.MarshalIndent(b.Config, "", "  ")
	return append(content, '\n'), err
}

// Resized returns the network for inputs of another size. It shares b's weights and its Hash, so
// that an adapter names the files that there are.
func (b *Base) Resized(height, width int) (*Base, error) {
	view := *b
	view.original, view.Config = b, b.Config.Resized(height, width)
	return &view, view.Config.Validate()
}

// Hash names the base: SHA-256, in hexadecimal, of its config and weights as
// Save writes them.
func (b *Base) Hash() (string, error) {
	if b.original != nil {
		return b.original.Hash()
	}
	if b.hash != nil {
		return b.hash()
	}
	return b.digest()
}

func (b *Base) digest() (string, error) {
	config, err := b.configBytes()
	if err != nil {
		return "", err
	}
	return diffusers.Hash(config, b.list())
}
