// Package mixture4 reads a mixture of format 4, which has Gaussians of its own for each class.
package mixture4

import (
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/method/mixture"
	"github.com/dploda/dploda/internal/method/mixture/layout"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/sampler"
)

// spec is the public shape of a mixture.
type spec struct {
	Shape      [3]int `json:"shape"`
	Classes    int    `json:"classes"`
	Components int    `json:"components"` // of each class
	Features   int    `json:"features"`   // of a mean
	Varying    int    `json:"varying"`    // the first features, which have a covariance
}

func (s spec) shape() device.Shape { return device.Shape{C: s.Shape[0], H: s.Shape[1], W: s.Shape[2]} }
func (s spec) allFeatures() int    { return layout.All(s.shape()) }

// total is the number of components of all classes.
func (s spec) total() int { return s.Classes * s.Components }

func (s spec) valid() bool {
	within := func(v, least, most int) bool { return least <= v && v <= most }
	i := s.shape()
	return (i.C == 1 || i.C == 3) && within(i.H, 1, 512) && within(i.W, 1, 512) && within(s.Classes, 1, 1<<16) && within(s.Components, 1, 64) &&
		within(s.Features, layout.Leading(i.C), s.allFeatures()) && within(s.Varying, 1, s.Features)
}

// A Model is a mixture of Gaussians for each class.
type Model struct {
	spec
	*layout.Transform
	shares  []float32 // [class][component]
	means   []float32 // [class][component][feature]
	factors []float32 // [class][component][varying][varying]: square roots of the covariances
}

func newModel(s spec) *Model {
	return &Model{
		spec: s, Transform: layout.New(s.shape(), s.Features), shares: slices.Repeat([]float32{1 / float32(s.Components)}, s.total()),
		means: make([]float32, s.total()*s.Features), factors: make([]float32, s.total()*s.Varying*s.Varying),
	}
}

func (m *Model) mean(k int) []float32 { return m.means[k*m.Features:][:m.Features] }

func (m *Model) factor(k int) []float32 {
	return m.factors[k*m.Varying*m.Varying:][:m.Varying*m.Varying]
}

// Start draws an image of a class, from -1 to 1.
func (m *Model) Start(class int, random *draws.Stream) (image []float32, contrast float32) {
	k := class * m.Components
	for u := float32(random.Float64()); k < (class+1)*m.Components-1 && u >= m.shares[k]; k++ {
		u -= m.shares[k]
	}
	features, z := slices.Clone(m.mean(k)), make([]float32, m.Varying)
	random.Normals(z)
	linalg.AddRows(features[:m.Varying], z, m.factor(k))
	return m.Image(features)
}

// Container identifies the file.
var Container = sampler.Container{Kind: "mixture", Version: "4"}

// tensors share the model's memory, and that of order.
func (m *Model) tensors(order []float32) []safetensors.Tensor {
	return []safetensors.Tensor{
		{Name: "order", Dims: []int{len(order)}, Data: order},
		{Name: "weights", Dims: []int{m.Features}, Data: m.Weights},
		{Name: "shares", Dims: []int{m.Classes, m.Components}, Data: m.shares},
		{Name: "means", Dims: []int{m.Classes, m.Components, m.Features}, Data: m.means},
		{Name: "factors", Dims: []int{m.Classes, m.Components, m.Varying, m.Varying}, Data: m.factors},
	}
}

// Decode reads a file.
func Decode(content []byte) (m *Model, _ error) {
	var s spec
	var order []float32
	err := Container.Decode(content, &s, func(values int) []safetensors.Tensor {
		if !s.valid() || s.total()*(s.Features+s.Varying*s.Varying) > values {
			return nil
		}
		m = newModel(s)
		order = make([]float32, len(m.Order))
		return m.tensors(order)
	})
	if err != nil {
		return nil, err
	}
	if slices.Min(m.Weights) <= 0 || slices.ContainsFunc(order, func(i float32) bool { return i < 0 || int(i) >= m.Len() }) {
		return nil, errors.New("it is damaged: its features are impossible")
	}
	for j, i := range order {
		m.Order[j] = int(i)
	}
	return m, nil
}

// Read returns what sampling needs of a file.
func Read(content []byte) (mixture.Source, error) {
	m, err := Decode(content)
	if err != nil {
		return mixture.Source{}, err
	}
	gaussians := terminal.Count(m.Components, "Gaussian")
	return mixture.Source{
		Description: fmt.Sprintf("a mixture of %s for each of %d classes", gaussians, m.Classes),
		Shape:       m.spec.Shape,
		Classes:     m.Classes,
		Image: func(class, _ int, _ attributes.Row, random *draws.Stream) ([]float32, float32) {
			return m.Start(class, random)
		},
	}, nil
}
