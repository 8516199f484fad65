package denoiser

import (
	"math"
	"strings"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/nn/draws"
)

// NewBase returns a base model with PyTorch's initial weights, as diffusers
// leaves them: convolutions and linear layers uniform within 1/√fan_in (He et
// al. 2015 with a=√5), their biases likewise, norms 1 and 0, embeddings
// standard normal. Equal draws give equal bits.
func NewBase(c Config, d *draws.Draws) (*Base, error) {
	params, err := Parameters(c)
	if err != nil {
		return nil, err
	}
	tensors := map[string][]float32{}
	for i, p := range params {
		values := make([]float32, p.Len())
		initialise(values, p, d.Stream(uint64(i), 0, draws.Init))
		tensors[p.Name] = values
	}
	return &Base{Config: c, params: params, tensors: tensors}, nil
}

// ZeroBranches zeroes the class embedding, the last layer and that of every residual branch, so
// that each block starts as the identity (as in Ho, Jain, Abbeel 2020).
func (b *Base) ZeroBranches() {
	for _, p := range b.params {
		name := p.Module.Place
		if p.Module.Role == RoleClass || name == "conv_out" || strings.HasSuffix(name, ".conv2") || strings.HasSuffix(name, ".to_out.0") {
			clear(b.tensors[p.Name])
		}
	}
}

func initialise(dst []float32, p Parameter, s *draws.Stream) {
	switch m := p.Module; m.Role {
	case RoleNorm:
		if p.Name == m.Name+".weight" {
			linalg.Fill(dst, 1)
		}
	case RoleClass:
		s.Normals(dst)
	default:
		KaimingUniform(dst, m.In*m.Kernel*m.Kernel, s)
	}
}

// KaimingUniform fills dst with uniform numbers within 1/√fanIn, PyTorch's
// kaiming_uniform_ with a=√5.
func KaimingUniform(dst []float32, fanIn int, s *draws.Stream) {
	bound := 1 / math.Sqrt(float64(fanIn))
	for i := range dst {
		dst[i] = float32(s.Uniform(-bound, bound))
	}
}
