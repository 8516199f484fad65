package phasetest

import (
	"slices"
	"strconv"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/phase"
)

// Labelled images have attributes.
type Labelled struct {
	dataset.Dataset
	Schema attributes.Schema
	Row    func(image int) attributes.Row
}

// Binary is a schema of n attributes that are no or yes.
func Binary(n int) (s attributes.Schema) {
	for j := range n {
		s = append(s, attributes.Attribute{Name: strconv.Itoa(j), Kind: attributes.Binary, Values: []string{"0", "1"}})
	}
	return s
}

// Coordinator returns a phase.Coordinator with an earlier learner that knows the exact moments of Binary attributes,
// which it takes to be alike in all classes.
func (l Labelled) Coordinator() *phase.Coordinator {
	return &phase.Coordinator{Earlier: []phase.Learner{exact{data: l}}}
}

type exact struct {
	phase.Learner
	data Labelled
}

func (e exact) Moments() attributes.Moments {
	s, n := e.data.Schema, e.data.Schema.Indicators()
	means, products := make([]float32, n), make([]float32, linalg.Triangle(n))
	for i := range e.data.Len() {
		linalg.AddScaled(means, 1, s.Centred(e.data.Row(i), make([]float32, n)))
	}
	for counts := range slices.Chunk(means, 2) {
		linalg.Scale(counts, 1/max(linalg.Sum(counts), 1))
	}
	for i := range e.data.Len() {
		linalg.AddOuter(products, s.Centred(e.data.Row(i), means))
	}
	return attributes.Moments{Means: slices.Repeat(means, len(e.data.Classes())), Covariance: linalg.Scaled(1/float32(e.data.Len()), linalg.Unpack(products, n))}
}
