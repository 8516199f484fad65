// Package effects regresses a vector of each image on its attributes, by least squares on noised sufficient statistics.
// Effects add, so a sum grows with the attributes' values and not with their combinations.
package effects

import (
	"errors"
	"slices"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/phase/sampler"
)

// A Model predicts how an image's vector differs from its class's mean. Without attributes it is empty, and predicts nothing.
type Model struct {
	schema    attributes.Schema
	rank, dim int
	// Regressors are the Basis times a row's indicators, less the Means of its class.
	Means   []float32 // [class][indicator]
	Basis   []float32 // [regressor][indicator]
	Weights []float32 // [regressor][dim]
}

// Rank is the number of regressors: an attribute's indicators sum to one.
func Rank(s attributes.Schema) int { return s.Indicators() - len(s) }

// Fits reports whether a schema that was read from a file is plausible: its model must fit into the file's number of
// values.
func Fits(s attributes.Schema, classes, dim, values int) bool {
	empty := func(a attributes.Attribute) bool { return len(a.Values) == 0 }
	return !slices.ContainsFunc(s, empty) && s.Indicators() <= attributes.MaxIndicators && classes*s.Indicators()+Rank(s)*dim <= values
}

// Check returns an error if the generator draws other attributes than those of s, whose effects a file holds.
func Check(s attributes.Schema, g *sampler.Generator) error {
	same := func(a, b attributes.Attribute) bool { return a.Name == b.Name && slices.Equal(a.Values, b.Values) }
	if a, ok := sampler.First[sampler.Attributer](g); len(s) > 0 && !(ok && slices.EqualFunc(a.Table().Schema, s, same)) {
		return errors.New("its labels are not those of the adapter's run")
	}
	return nil
}

// New returns a zero model of vectors with dim values.
func New(s attributes.Schema, classes, dim int) *Model {
	n, rank := s.Indicators(), Rank(s)
	return &Model{s, rank, dim, make([]float32, classes*n), make([]float32, rank*n), make([]float32, rank*dim)}
}

// Empty reports that there is nothing to regress on.
func (m *Model) Empty() bool { return m.rank == 0 }

// Tensors returns the model's arrays for a file. They share its memory.
func (m *Model) Tensors(prefix string) []safetensors.Tensor {
	if m.Empty() {
		return nil
	}
	n, starts := m.schema.Indicators(), make([]float32, len(m.schema))
	for j := range starts {
		starts[j] = float32(m.schema[:j].Indicators())
	}
	return []safetensors.Tensor{
		{Name: prefix + "attribute_starts", Dims: []int{len(starts)}, Data: starts}, // for readers of the tensors alone
		{Name: prefix + "attribute_means", Dims: []int{len(m.Means) / n, n}, Data: m.Means},
		{Name: prefix + "attribute_basis", Dims: []int{m.rank, n}, Data: m.Basis},
		{Name: prefix + "effects", Dims: []int{m.rank, m.dim}, Data: m.Weights},
	}
}

func (m *Model) regressors(class int, row attributes.Row) []float32 {
	n := m.schema.Indicators()
	return linalg.Apply(m.Basis, m.schema.Centred(row, m.Means[class*n:][:n]))
}

// Predict returns the sum of a row's effects. A nil row, like one that is all unknown, has none.
func (m *Model) Predict(class int, row attributes.Row) []float32 {
	effect := make([]float32, m.dim)
	if !m.Empty() && row != nil {
		linalg.AddRows(effect, m.regressors(class, row), m.Weights)
	}
	return effect
}
