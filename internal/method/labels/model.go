package labels

import (
	"errors"
	"slices"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/sampler"
)

// A model is a latent class model: each class has equally likely components, within which the attributes
// are independent. So it can be conditioned exactly, however rare the condition is.
type model struct {
	layout
	components    int       // of a class
	sizes         []float32 // of the classes, in units
	probabilities []float32 // [class][component][indicator]
}

func newModel(l layout, components int) *model {
	return &model{l, components, make([]float32, len(l.Classes)), make([]float32, len(l.Classes)*components*l.width)}
}

var container = sampler.Container{Kind: name, Version: "1"}

type settings struct {
	attributes.Table
	Components int     `json:"components"`
	CountNoise float32 `json:"count_noise"` // in units
}

func (m *model) tensors() []safetensors.Tensor {
	return []safetensors.Tensor{
		{Name: "class_counts", Dims: []int{len(m.sizes)}, Data: m.sizes},
		{Name: "probabilities", Dims: []int{len(m.sizes), m.components, m.width}, Data: m.probabilities},
	}
}

func decode(content []byte) (l link, err error) {
	err = container.Decode(content, &l.settings, func(values int) []safetensors.Tensor {
		s := l.settings
		damaged := func(a attributes.Attribute) bool { return len(a.Values) == 0 || a.List != nil && len(a.Values) != 2 }
		if len(s.Classes) == 0 || s.ClassColumn == "" && len(s.Classes) > 1 || len(s.Schema) == 0 || s.Schema.Indicators() > attributes.MaxIndicators ||
			slices.ContainsFunc(s.Schema, damaged) || s.Components < 1 || s.Components > values/len(s.Classes)/s.Schema.Indicators() {
			return nil
		}
		l.model = newModel(newLayout(s.Table), s.Components)
		return l.model.tensors()
	})
	if err == nil && (slices.Min(l.model.sizes) <= 0 || slices.Min(l.model.probabilities) < 0 || slices.Max(l.model.probabilities) > 1) {
		err = errors.New("it is damaged: it has impossible counts or probabilities")
	}
	return l, err
}

// minProbability stands for zero in a condition. One that the model rules out then selects the components that
// meet most of it. minLikelihood keeps their product from underflowing.
const minProbability, minLikelihood = 1e-9, 1e-250

// likelihoods returns the likelihood of the known values of where, in each component of a class.
func (m *model) likelihoods(class int, where attributes.Row) []float64 {
	likelihoods := slices.Repeat([]float64{1}, m.components)
	for j, value := range where {
		for c := 0; c < m.components && value != attributes.Unknown; c++ {
			p := m.values(m.row(m.probabilities, class*m.components+c), j)[value]
			likelihoods[c] = max(likelihoods[c]*max(float64(p), minProbability), minLikelihood)
		}
	}
	return likelihoods
}

// draw samples the values that where leaves unknown, given the others.
func (m *model) draw(class int, where attributes.Row, random *draws.Stream) attributes.Row {
	component := m.row(m.probabilities, class*m.components+choose(m.likelihoods(class, where), random))
	row := make(attributes.Row, len(m.Schema))
	for j := range row {
		if row[j] = int16(choose(m.values(component, j), random)); where != nil && where[j] != attributes.Unknown {
			row[j] = where[j]
		}
	}
	return row
}

func total[F float32 | float64](weights []F) (sum float64) {
	for _, w := range weights {
		sum += float64(w)
	}
	return sum
}

func choose[F float32 | float64](weights []F, random *draws.Stream) int {
	u, sum := random.Float64()*total(weights), 0.0
	for i, w := range weights {
		if sum += float64(w); u < sum {
			return i
		}
	}
	return 0
}
