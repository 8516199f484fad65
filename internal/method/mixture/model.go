package mixture

import (
	"errors"
	"slices"
	"strconv"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/device/numeric/dct"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/method/mixture/blob"
	"github.com/dploda/dploda/internal/method/mixture/finding"
	"github.com/dploda/dploda/internal/method/mixture/pose"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/effects"
	"github.com/dploda/dploda/internal/phase/sampler"
)

// A model draws a code as a component's mean, plus its class's offset, its attributes' effects and a Gaussian residual.
type model struct {
	spec
	dct     *dct.Transform
	shares  []float32      // [class][component]
	means   []float32      // [component][term]
	offsets []float32      // [class][term]
	effects *effects.Model // on the terms, and then on the shares
	search  finding.Search
	blobs   blob.Search

	// A residual is z·factor for standard normal z, whose first Local values are first multiplied by the group's locals.
	varying []float32 // the terms that have a residual
	groups  []float32 // [component]
	locals  []float32 // [group][local][local]
	factor  []float32 // [varying][varying]
}

func newModel(s spec) *model {
	floats := func(n int, value float32) []float32 { return slices.Repeat([]float32{value}, n) }
	m := &model{
		spec: s, dct: dct.New(s.shape()), shares: floats(s.Classes*s.Components, 1/float32(s.Components)), means: floats(s.Components*s.terms, 0),
		offsets: floats(s.Classes*s.terms, 0), effects: effects.New(s.Attributes, s.Classes, s.terms+s.Components),
		varying: floats(s.Varying, 0), groups: floats(s.Components, 0),
		locals: floats(s.Covariances*s.Local*s.Local, 0), factor: floats(s.Varying*s.Varying, 0),
	}
	if s.Findings {
		m.search = finding.NewSearch(s.finding(), s.Classes)
	}
	if s.hasBlobs() {
		m.blobs = blob.NewSearch(s.image(), s.Classes)
	}
	return m
}

// addMean adds sign·(the component's mean + the class's offset) to a code.
func (m *model) addMean(code []float32, sign float32, component, class int) {
	linalg.AddScaled(code, sign, row(m.means, component, m.terms))
	linalg.AddScaled(code, sign, row(m.offsets, class, m.terms))
}

// The choice of components is stratified: any run of strata images of a class has about the class's shares. A cohort
// needs that, since it is steered to the class's mean. The stride shuffles the strata.
const strata, stride = 16, 7

// maxShift is the factor by which attributes may change a component's share.
const maxShift = 100

// draw returns a sample of a class. ordinal is the image's number within its class, which stratifies the choice of the
// component.
func (m *model) draw(class, ordinal int, labels attributes.Row, random *draws.Stream) sample {
	k, effect, shares := 0, m.effects.Predict(class, labels), slices.Clone(row(m.shares, class, m.Components))
	for i, share := range shares {
		shares[i] = min(max(share+effect[m.terms+i], share/maxShift), share*maxShift)
	}
	linalg.Scale(shares, 1/linalg.Sum(shares))
	for u := float32((float32(ordinal*stride%strata) + float32(random.Float64())) / strata); k < m.Components-1 && u >= shares[k]; k++ {
		u -= shares[k]
	}
	code, z := effect[:m.terms], make([]float32, m.Varying)
	m.addMean(code, 1, k, class)
	random.Normals(z)
	copy(z, linalg.Combine(row(m.locals, int(m.groups[k]), m.Local*m.Local), z[:m.Local]))
	for j, v := range linalg.Combine(m.factor, z) {
		code[int(m.varying[j])] += v
	}
	x := m.decode(code)
	if m.Findings && !m.drawBlob(x, class, random) { // both would draw it twice
		m.addFinding(x, class, random)
	}
	return x
}

// start draws a sample, and returns its thumbnail and the standard deviation of the thumbnail's pixels.
func (m *model) start(class, ordinal int, labels attributes.Row, random *draws.Stream) (image []float32, contrast float32) {
	image = m.draw(class, ordinal, labels, random)[thumbnailName]
	centred := slices.Clone(image)
	for plane := range slices.Chunk(centred, m.Shape[1]*m.Shape[2]) {
		pose.Centred(plane)
	}
	return image, linalg.Norm(centred) / linalg.Sqrt(float32(len(image)))
}

var container = sampler.Container{Kind: name, Version: strconv.Itoa(config.Format)}

// tensors returns the file's tensors, which share the model's memory.
func (m *model) tensors() []safetensors.Tensor {
	tensors := append(m.effects.Tensors(""),
		tensor("shares", m.shares, m.Classes), tensor("means", m.means, m.Components), tensor("offsets", m.offsets, m.Classes),
		tensor("varying", m.varying), tensor("groups", m.groups),
		tensor("locals", m.locals, m.Covariances, m.Local), tensor("factor", m.factor, m.Varying),
	)
	if m.Findings {
		tensors = append(tensors, tensor("findings", m.search.Findings, m.Classes))
	}
	if m.hasBlobs() {
		tensors = append(tensors, tensor("blobs", m.blobs.Values, m.Classes))
	}
	return tensors
}

func (m *model) encode() ([]byte, error) {
	tensors := m.tensors()
	for _, b := range m.blocks {
		tensors = append(tensors, b.tensors...)
	}
	return container.Encode(m.spec, tensors)
}

func decode(content []byte) (m *model, _ error) {
	var s spec
	err := container.Decode(content, &s, func(values int) []safetensors.Tensor {
		if !s.open() || !s.valid() || (s.Classes+s.Components)*s.terms > values || !effects.Fits(s.Attributes, s.Classes, s.terms, values) {
			return nil
		}
		m = newModel(s)
		return m.tensors()
	})
	if err != nil {
		return nil, err
	}
	below := func(indices []float32, n int) bool { return slices.Min(indices) >= 0 && int(slices.Max(indices)) < n }
	if !below(m.varying, s.terms) || !below(m.groups, s.Covariances) {
		return nil, errors.New("it is damaged: its indices are impossible")
	}
	return m, nil
}
