package region

import (
	"slices"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/effects"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics"
	"github.com/dploda/dploda/internal/phase/statistics/pooled"
)

// settings are the metadata of the file.
type settings struct {
	regions.Schema
	Image      [3]int            `json:"image"`
	Thumbnail  [2]int            `json:"thumbnail"`
	Classes    int               `json:"classes"`
	Attributes attributes.Schema `json:"attributes,omitempty"`
	Encoder    *pooled.Settings  `json:"encoder,omitempty"` // its crops are the guide's
	Grid       [2]int            `json:"grid,omitzero"`     // the tokens of one
	Steering   steering          `json:"steering"`
}

func settingsOf(r *phase.Run) settings {
	s := settings{Schema: r.Regions, Image: r.Base.Traits.Image, Thumbnail: [2]int(r.Base.Thumbnails().Traits.Image[1:]), Classes: len(r.Classes), Attributes: r.Attributes, Steering: defaultSteering}
	if r.Encoder != nil {
		s.Encoder = pooled.NewSettings(r.Encoder, s.image())
		s.Grid = [2]int{s.Encoder.Size[0] / r.Encoder.Patch, s.Encoder.Size[1] / r.Encoder.Patch}
	}
	return s
}

func (s settings) image() device.Shape {
	return device.Shape{C: s.Image[0], H: s.Image[1], W: s.Image[2]}
}

func (s settings) thumbnail() device.Shape {
	return device.Shape{C: s.Image[0], H: s.Thumbnail[0], W: s.Thumbnail[1]}
}

func (s settings) valid() bool {
	i, t := s.image(), s.thumbnail()
	return (i.C == 1 || i.C == 3) && max(i.H, i.W) <= statistics.MaxSide && min(t.H, t.W, s.Classes, len(s.Kinds)) >= 1 && t.H <= i.H && t.W <= i.W &&
		len(s.Kinds) <= regions.MaxKinds && s.Classes <= 1<<16 && (s.Encoder == nil || s.Encoder.Valid() && min(s.Grid[0], s.Grid[1]) >= 1 && s.Grid[0] <= s.Encoder.Size[0] && s.Grid[1] <= s.Encoder.Size[1]) && s.Steering.valid()
}

// counts are the least numbers of objects in the bins of a histogram, and then its end. It has no bin for none.
var counts = [...]int{1, 2, 3, 4, 6, regions.MaxDrawn}

const bins = len(counts) - 1

// A model draws the kind of an image's primary object, then how many others there are, and then the code of each from
// its group's Gaussian. It also knows the mean features of each kind's zones.
type model struct {
	settings
	maps []featureMap
	dim  int // of the features of all maps

	units     []float32      // [class], and then the noise of a count
	primaries []float32      // [class][kind, and then none]: probabilities
	effects   *effects.Model // on these
	others    []float32      // [primary kind][kind][free, nested][bin]: probabilities

	// A code is the mean plus the deviations times normal numbers. Those of the frame are mixed by the factor, and follow
	// the layout of the image's start by the loadings.
	means, deviations []float32 // [group][term]
	loadings          []float32 // [group][layout term][frame term]
	factors           []float32 // [group][frame term][frame term]
	layouts           layouts

	filters  filters
	features []float32 // [kind, and then none][zone][feature]; see contrasts
}

func newModel(s settings) *model {
	m, kinds, groups := &model{settings: s, maps: s.featureMaps(), layouts: newLayouts(), filters: newFilters(s.Image[0])}, len(s.Kinds), len(s.Kinds)*int(roles)
	for _, f := range m.maps {
		m.dim += f.dim()
	}
	floats := func(n int, value float32) []float32 { return slices.Repeat([]float32{value}, n) }
	m.units, m.primaries, m.others = floats(s.Classes+1, 0), floats(s.Classes*(kinds+1), 1/float32(kinds+1)), floats(kinds*kinds*2*bins, 0)
	m.means, m.deviations = floats(groups*codeTerms, 0), slices.Repeat(typical(), groups)
	m.loadings, m.factors = floats(groups*layoutTerms*frameTerms, 0), slices.Repeat(identity(frameTerms), groups)
	m.effects, m.features = effects.New(s.Attributes, s.Classes, kinds+1), floats((kinds+1)*zones*m.dim, 0)
	return m
}

func identity(n int) []float32 {
	matrix := make([]float32, n*n)
	for i := range n {
		matrix[i*n+i] = 1
	}
	return matrix
}

func row(matrix []float32, i, width int) []float32 { return matrix[i*width:][:width] }

func rows(matrix []float32, width int) [][]float32 {
	return slices.Collect(slices.Chunk(matrix, width))
}

var container = sampler.Container{Kind: name, Version: "1"}

// tensors share the model's memory.
func (m *model) tensors() []safetensors.Tensor {
	tensor := func(name string, data []float32, last ...int) safetensors.Tensor {
		leading := len(data)
		for _, n := range last {
			leading /= n
		}
		return safetensors.Tensor{Name: name, Dims: append([]int{leading}, last...), Data: data}
	}
	return append(m.effects.Tensors(""),
		tensor("units", m.units), tensor("primaries", m.primaries, len(m.Kinds)+1), tensor("others", m.others, len(m.Kinds), 2, bins),
		tensor("means", m.means, codeTerms), tensor("deviations", m.deviations, codeTerms),
		tensor("loadings", m.loadings, layoutTerms, frameTerms), tensor("factors", m.factors, frameTerms, frameTerms),
		tensor("layout_centre", m.layouts.centre), tensor("layout_axes", m.layouts.axes, layoutSide*layoutSide),
		tensor("filters", m.filters.weights, device.PatchWidth(m.Image[0], patch)), tensor("biases", m.filters.biases), tensor("features", m.features, zones, m.dim),
	)
}

// Encode implements phase.Estimator.
func (m *model) Encode() ([]byte, error) { return container.Encode(m.settings, m.tensors()) }

func decode(content []byte) (m *model, _ error) {
	var s settings
	err := container.Decode(content, &s, func(values int) []safetensors.Tensor {
		if !s.valid() || !effects.Fits(s.Attributes, s.Classes, len(s.Kinds)+1, values) || s.Encoder != nil && len(s.Kinds)*s.Encoder.Dim() > values {
			return nil
		}
		m = newModel(s)
		return m.tensors()
	})
	return m, err
}
