package mixture

import (
	"encoding/json"
	"slices"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/method/mixture/finding"
	"github.com/dploda/dploda/internal/method/mixture/layout"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/statistics/tokenmap"
)

// finding returns the shape of a finding, which spans the thumbnail and the map of tokens. It applies to both as they
// are decoded, since only the thumbnail is registered.
func (s spec) finding() finding.Shape {
	f := finding.Shape{Image: s.shape()}
	_ = json.Unmarshal(s.Blocks[tokenmap.Name], &f.Map) // without the block it is not valid
	return f
}

func (m *model) findingTerms(x sample) []float32 {
	return append(m.dct.Forward(x[thumbnailName]), x[tokenmap.Name]...)
}

// codeTerms returns a code's finding terms.
func (m *model) codeTerms(code []float32) []float32 { return m.findingTerms(m.decode(code)) }

// mapTerms returns those of its map of tokens alone, which take a fraction of the time.
func (m *model) mapTerms(code []float32) []float32 {
	b := m.blocks[slices.IndexFunc(m.blocks, func(b *block) bool { return b.name == tokenmap.Name })]
	return b.decode(b.of(code))
}

// unexplained returns an image's terms less those of its component's and class's mean. The mean is first given
// the image's pose.
func (m *model) unexplained(code []float32, component, class int, termsOf func(code []float32) []float32) []float32 {
	mean := make([]float32, len(code))
	m.addMean(mean, 1, component, class)
	copy(mean[m.Shape[0]+1:layout.Leading(m.Shape[0])], code[m.Shape[0]+1:])
	terms := termsOf(code)
	linalg.AddScaled(terms, -1, termsOf(mean))
	return terms
}

func (m *model) addFinding(x sample, class int, random *draws.Stream) {
	terms, pixels := m.findingTerms(x), m.shape().Len()
	m.search.Add(terms, m.search.Findings, class, random)
	x[thumbnailName], x[tokenmap.Name] = m.dct.Inverse(terms[:pixels]), terms[pixels:]
	linalg.Clamp(x[thumbnailName], 1)
}
