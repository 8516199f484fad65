package denoiser

import "github.com/dploda/dploda/internal/device"

// Role says what a module is for.
type Role int

const (
	RoleConv      Role = iota // a convolution
	RoleAttention             // a linear layer of attention
	RoleTime                  // a linear layer of the time embedding, or its projection in a residual block
	RoleNorm                  // a norm's scale and shift
	RoleClass                 // the class embedding
	RoleLinear                // any other linear layer, as of a transformer's feed-forward part
)

// ClassEmbedding is the module name of the class embedding, in every family.
const ClassEmbedding = "class_embedding"

// A Module is a layer with weights.
type Module struct {
	Name    string // in the network's own library and files
	Place   string // the name that diffusers' U-Nets have for it, by which presets find it in any family
	Role    Role
	In, Out int         // channels; rows and width of an embedding
	Kernel  int         // side of a convolution's kernel, 1 elsewhere
	Conv    device.Conv // of a convolution
	NoBias  bool
}

// Parameters lists a module's tensors in PyTorch's names and dimensions.
func (m Module) Parameters() []Parameter {
	weight := Parameter{Name: m.Name + ".weight", Module: m}
	switch m.Role {
	case RoleConv:
		weight.Dims = []int{m.Out, m.In, m.Kernel, m.Kernel}
	case RoleNorm:
		weight.Dims = []int{m.Out}
	case RoleClass:
		weight.Dims = []int{m.In, m.Out}
	default:
		weight.Dims = []int{m.Out, m.In}
	}
	if m.NoBias {
		return []Parameter{weight}
	}
	return []Parameter{weight, {Name: m.Name + ".bias", Dims: []int{m.Out}, Module: m}}
}

// A Parameter is one tensor of the network.
type Parameter struct {
	Name   string
	Dims   []int
	Module Module
}

// Len is the number of elements.
func (p Parameter) Len() int { return device.Param{Dims: p.Dims}.Len() }
