// Package mixture5 reads a mixture of format 5, whose Gaussians over thumbnails and tokens all classes share.
package mixture5

import (
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/dct"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/method/mixture"
	"github.com/dploda/dploda/internal/method/mixture/finding"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/effects"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics"
	"github.com/dploda/dploda/internal/phase/statistics/tokenmap"
)

// spec is the public shape of a mixture.
type spec struct {
	Shape      [3]int            `json:"shape"`        // of a thumbnail
	Map        tokenmap.Shape    `json:"map,omitzero"` // zero without an encoder
	Classes    int               `json:"classes"`
	Components int               `json:"components"`
	Varying    int               `json:"varying"` // the first terms of a code, which have a covariance
	Findings   bool              `json:"findings,omitempty"`
	Attributes attributes.Schema `json:"attributes,omitempty"`
}

const maxComponents = 64

// codeLen returns the number of terms that the mixture models: the lowest of the thumbnail's DCT, and of the map's.
func (s spec) codeLen() int {
	const maxPixelTerms, maxTokenTerms = 1024, 3072
	return min(s.shape().Len(), maxPixelTerms) + min(s.Map.Len(), maxTokenTerms)
}

func (s spec) shape() device.Shape { return device.Shape{C: s.Shape[0], H: s.Shape[1], W: s.Shape[2]} }

func (s spec) valid() bool {
	i := s.shape()
	return (i.C == 1 || i.C == 3) && min(i.H, i.W, s.Classes, s.Components, s.Varying) >= 1 && max(i.H, i.W) <= statistics.MaxSide &&
		(s.Map.Valid() || s.Map.Channels == 0 && !s.Findings) && s.Classes <= 1<<16 && s.Components <= maxComponents && s.Varying <= s.codeLen()
}

func (s spec) String() string {
	return fmt.Sprintf("a mixture of %s over %s, which all classes share", terminal.Count(s.Components, "Gaussian"), s.subject())
}

// HasTargets reports that a sample has a map of tokens.
func (s spec) HasTargets() bool { return s.Map.Channels > 0 }

func (s spec) subject() string {
	if s.HasTargets() {
		return "thumbnails and maps of tokens"
	}
	return "thumbnails"
}

func (s spec) finding() finding.Shape { return finding.Shape{Image: s.shape(), Map: s.Map} }

// findingClasses is the number of classes that have room for a finding.
func (s spec) findingClasses() int {
	if s.Findings {
		return s.Classes
	}
	return 0
}

// newEffects returns a model of the attributes' effects on a code, followed by their effects on the components' shares.
func (s spec) newEffects() *effects.Model {
	return effects.New(s.Attributes, s.Classes, s.codeLen()+s.Components)
}

// A Model draws a code as a component's mean, plus its class's offset and finding, its attributes' effects,
// and a Gaussian residual. Its codes have no weights.
type Model struct {
	spec
	dct      *dct.Transform
	terms    []float32 // which term each value of a code is
	shares   []float32 // [class][component]
	means    []float32 // [component][term]
	offsets  []float32 // [class][term]
	factor   []float32 // [varying][varying]: the residual is normal numbers times this
	spreads  []float32 // [component]: and times this
	findings []float32 // [class][findingLen]
	effects  *effects.Model
}

func newModel(s spec) *Model {
	floats := func(rows, columns int) []float32 { return make([]float32, rows*columns) }
	return &Model{
		spec: s, dct: dct.New(s.shape()), terms: floats(1, s.codeLen()), shares: floats(s.Classes, s.Components), spreads: floats(1, s.Components),
		means: floats(s.Components, s.codeLen()), offsets: floats(s.Classes, s.codeLen()), factor: floats(s.Varying, s.Varying),
		findings: floats(s.findingClasses(), s.finding().Len()), effects: s.newEffects(),
	}
}

// Any strata consecutive images of a class have about its shares of the components, since a cohort is steered to the
// class's mean. The stride mixes their order.
const strata, stride = 16, 7

// maxShift is the factor by which attributes may change a component's share.
const maxShift = 100

// draw returns all terms of a sample.
func (m *Model) draw(class, ordinal int, row attributes.Row, random *draws.Stream) []float32 {
	k, n, effect := 0, len(m.terms), m.effects.Predict(class, row)
	shares := slices.Clone(m.shares[class*m.Components:][:m.Components])
	for i, share := range shares {
		shares[i] = min(max(share+effect[n+i], share/maxShift), share*maxShift)
	}
	linalg.Scale(shares, 1/linalg.Sum(shares))
	for u := float32((float32(ordinal*stride%strata) + float32(random.Float64())) / strata); k < m.Components-1 && u >= shares[k]; k++ {
		u -= shares[k]
	}
	code, z, terms := slices.Clone(m.means[k*n:][:n]), make([]float32, m.Varying), make([]float32, m.shape().Len()+m.Map.Len())
	random.Normals(z)
	linalg.AddScaled(code, 1, m.offsets[class*n:][:n])
	linalg.AddScaled(code, 1, effect[:n])
	linalg.AddRows(code[:m.Varying], linalg.Scaled(m.spreads[k], z), m.factor)
	for j, i := range m.terms {
		terms[int(i)] = code[j]
	}
	if m.Findings {
		m.finding().Add(terms, m.findings, class, random)
	}
	return terms
}

// Start is a sample's thumbnail, from -1 to 1, and the standard deviation of its pixels.
func (m *Model) Start(class, ordinal int, row attributes.Row, random *draws.Stream) (image []float32, contrast float32) {
	s := m.shape()
	terms := m.draw(class, ordinal, row, random)[:s.Len()]
	image = m.dct.Inverse(terms)
	linalg.Clamp(image, 1)
	for c := range s.C {
		terms[c*s.H*s.W] = 0
	}
	return image, linalg.Norm(terms) / linalg.Sqrt(float32(s.Len()))
}

// Target is the same sample's map of tokens, given an equal stream.
func (m *Model) Target(class, ordinal int, row attributes.Row, random *draws.Stream) []float32 {
	return m.draw(class, ordinal, row, random)[m.shape().Len():]
}

// Container identifies the file.
var Container = sampler.Container{Kind: "mixture", Version: "5"}

// tensors share the model's memory.
func (m *Model) tensors() []safetensors.Tensor {
	n := len(m.terms)
	tensors := []safetensors.Tensor{
		{Name: "terms", Dims: []int{n}, Data: m.terms},
		{Name: "shares", Dims: []int{m.Classes, m.Components}, Data: m.shares},
		{Name: "means", Dims: []int{m.Components, n}, Data: m.means},
		{Name: "offsets", Dims: []int{m.Classes, n}, Data: m.offsets},
		{Name: "factor", Dims: []int{m.Varying, m.Varying}, Data: m.factor},
		{Name: "spreads", Dims: []int{m.Components}, Data: m.spreads},
	}
	if m.Findings {
		tensors = append(tensors,
			safetensors.Tensor{Name: "findings", Dims: []int{m.Classes, m.finding().Len()}, Data: m.findings},
			safetensors.Tensor{Name: "grid", Dims: []int{2}, Data: []float32{float32(m.Map.Grid[0]), float32(m.Map.Grid[1])}}, // for readers of the tensors alone
		)
	}
	return append(tensors, m.effects.Tensors("")...)
}

// Decode reads a file.
func Decode(content []byte) (m *Model, _ error) {
	var s spec
	err := Container.Decode(content, &s, func(values int) []safetensors.Tensor {
		if !s.valid() || (s.Classes+s.Components)*s.codeLen()+s.Varying*s.Varying > values || !effects.Fits(s.Attributes, s.Classes, s.codeLen(), values) {
			return nil
		}
		m = newModel(s)
		return m.tensors()
	})
	if err != nil {
		return nil, err
	}
	if slices.Min(m.terms) < 0 || int(slices.Max(m.terms)) >= s.shape().Len()+s.Map.Len() {
		return nil, errors.New("it is damaged: its terms are impossible")
	}
	return m, nil
}

// Read returns what sampling needs of a file.
func Read(content []byte) (mixture.Source, error) {
	m, err := Decode(content)
	if err != nil {
		return mixture.Source{}, err
	}
	s := mixture.Source{
		Description: m.String(), Shape: m.Shape, Classes: m.Classes, Attributes: m.Attributes, Image: m.Start,
	}
	if m.HasTargets() {
		s.Targets = func(class, ordinal int, row attributes.Row, random *draws.Stream) map[string][]float32 {
			return map[string][]float32{tokenmap.Name: m.Target(class, ordinal, row, random)}
		}
	}
	return s, nil
}
