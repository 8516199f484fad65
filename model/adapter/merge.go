package adapter

import (
	"fmt"

	"gorgonia.org/tensor"

	"github.com/dploda/dploda/model/denoiser"
)

// Merge returns the base with the adapter in its own weights: a network without
// adapters that predicts what base and adapter do together, up to rounding. A
// linear adapter becomes part of its layer, W + (alpha/rank)·B·A (Hu et al.
// 2021, section 4.1); the fresh class embedding takes the place of the base's.
// One with a nonlinearity cannot be merged. A text-to-image network is too large to be copied: the result
// shares the weights that stay as they are.
func (a *Adapter) Merge(base *denoiser.Base) (*denoiser.Base, error) {
	s := a.Spec
	adapters := s.Kind == LoDA || s.Kind == LoRA
	if adapters && s.Nonlinearity != Identity && s.Nonlinearity != "" {
		return nil, fmt.Errorf("an adapter of kind %s with nonlinearity %s is not linear and cannot be merged into the base's weights", s.Kind, s.Nonlinearity)
	}
	config := base.Config
	if s.Classes > 0 {
		config = config.WithClasses(s.Classes + 1)
	}
	params, err := denoiser.Parameters(config)
	if err != nil {
		return nil, err
	}
	weights := make(map[string]*tensor.Dense, len(params))
	for _, p := range params {
		w := a.Dense(p.Name)
		if w == nil {
			w = base.Dense(p.Name)
		}
		if base.Text == nil || a.Tensor(p.Name) != nil || adapters && a.Tensor(p.Module.Name+suffixA) != nil {
			w = w.Clone().(*tensor.Dense)
		}
		weights[p.Name] = w
	}
	b, err := denoiser.FromDense(config, weights)
	if err != nil {
		return nil, err
	}
	if b.Text, b.Prompts = base.Text, s.Prompts; !adapters {
		return b, nil
	}
	modules, err := denoiser.Modules(base.Config)
	if err != nil {
		return nil, err
	}
	for _, m := range modules {
		if down := a.Tensor(m.Name + suffixA); down != nil {
			addProduct(b.Tensor(m.Name+".weight"), a.Tensor(m.Name+suffixB), down, s.Rank, float64(s.scale()))
		}
	}
	return b, nil
}

// addProduct adds scale·B·A to w: B [out, rank], A [rank, n], w [out, n], where n
// is all of a layer's input, kernel included.
func addProduct(w, b, a []float32, rank int, scale float64) {
	n := len(a) / rank
	for o := range len(w) / n {
		for i := range n {
			sum := 0.0
			for r := range rank {
				sum += float64(b[o*rank+r]) * float64(a[r*n+i])
			}
			w[o*n+i] = float32(float64(w[o*n+i]) + scale*sum)
		}
	}
}
