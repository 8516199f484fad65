package guide

import (
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"

	"github.com/dploda/dploda/audit"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/internal/vit"
	"github.com/dploda/dploda/pipeline/internal/method/guide/components"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/sampler"
	"github.com/dploda/dploda/pipeline/internal/statistics/pooled"
	"github.com/dploda/dploda/pipeline/internal/statistics/tokens"
)

// This file has what only formats 3 to 5 need. Their stopped runs must resume to the same bytes.

const firstFormat = 3

// quirks are how an earlier format differs from the others. The texture statistics' channels and levels belong to every format.
type quirks struct {
	coarse   bool // steering weights low frequencies up
	clusters bool // a class may have components
	pooled   bool // an encoder's block lacks its tokens
}

func quirksOf(r *phase.Run) quirks {
	format := firstFormat
	if r.Spec.Guide != nil {
		format = max(format, r.Spec.Guide.Format)
	}
	if r.Encoder != nil {
		format = max(format, config.LayoutFormat)
	}
	q := quirksIn(format)
	q.clusters = q.clusters && r.Spec.Guide != nil && len(r.Attributes) == 0 && (q.pooled || r.Encoder == nil)
	return q
}

func quirksIn(format int) quirks {
	return quirks{coarse: format == firstFormat, clusters: format > firstFormat, pooled: format < config.TokenFormat}
}

// auditedEarlier is audited for a format. With an encoder, which is tiny and has random weights, all steps are its block's.
// Components add a step that sums by them.
func auditedEarlier(format int, encoder bool, components int) func(*phase.Run, int) error {
	return func(r *phase.Run, _ int) error {
		r.Classes = r.Classes[:3]
		r.Spec.Guide = &config.Guide{Format: format, Share: 0.1, Steps: 7}
		if encoder {
			r.Encoder = vit.Random(1)
		}
		return r.Add(phase.Method{New: func(r *phase.Run) (phase.Phase, error) {
			p := &guide{run: r, settings: settingsOf(r), blocksOnly: encoder}
			err := p.calibrate()
			p.trust, p.settings.Components = 1, components
			models := newRelease(p.settings).models
			p.Mechanisms[0].Dim = max(p.Mechanisms[0].Dim, models[len(models)-1].sumDim())
			return p, err
		}})
	}
}

// auditedEffects runs today's task for the effects. Format 5 only divides ε and the steps otherwise.
var auditedEffects = auditedEarlier(config.TokenFormat, false, 0)

var earlierVariants = []phase.Method{
	{Audit: auditedEarlier(config.LayoutFormat, false, 2), Attack: audit.Attack{Name: name + "-components", Design: audit.EveryStage}},
	{Audit: auditedEarlier(config.TokenFormat, true, 0), Attack: audit.Attack{Name: name + "-tokens", Design: audit.EveryStage}},
	// The tiny encoder has too few features to tell many canaries apart in one sum.
	{Audit: auditedEarlier(config.LayoutFormat, true, 2), Attack: audit.Attack{Name: name + "-encoder", Design: audit.OneByOne}},
}

// chooseEarlier sets the quirks and the one block that such a format has room for.
func (s *settings) chooseEarlier(r *phase.Run) {
	switch s.quirks = quirksOf(r); {
	case r.Encoder == nil:
	case s.pooled:
		s.Blocks = []block{{"pooled", pooled.ForRun(r.Encoder, s.image(), r.Spec.Guide)}}
	default:
		s.Blocks = []block{{"tokens", tokens.ForRun(r.Encoder, s.image(), r.Spec.Guide)}}
	}
}

// earlierBlocks are how formats 4 and 5 store their one block. They are nil outside a file.
type earlierBlocks struct {
	Encoder *pooled.Settings `json:"encoder,omitempty"`
	Tokens  *tokens.Settings `json:"tokens,omitempty"`
}

func containerOf(format int) sampler.Container {
	return sampler.Container{Kind: name, Version: strconv.Itoa(format)}
}

// decodeEarlier leaves any other file to today's container, which says what is wrong with it.
func decodeEarlier(content []byte) (*release, error) {
	for format := firstFormat; format < config.Format; format++ {
		if c := containerOf(format); c.Holds(content) {
			return read(c, content, func(s *settings) {
				s.quirks = quirksIn(format)
				s.restoreBlocks()
			})
		}
	}
	return nil, container.Decode(content, nil, nil)
}

// storedEarlier returns the settings as a file has them, and the container of the earliest format that can hold them.
func (s settings) storedEarlier() (settings, sampler.Container) {
	for _, b := range s.Blocks {
		switch own := b.Settings.(type) {
		case *pooled.Settings:
			s.Encoder = own
		case *tokens.Block:
			s.Encoder, s.Tokens = own.Encoder, own.Tokens
		}
	}
	switch s.Blocks = nil; {
	case s.coarse:
		s.Steering = s.Steering.Coarsened()
		return s, containerOf(firstFormat)
	case s.Tokens != nil || len(s.Attributes) > 0:
		return s, containerOf(config.TokenFormat)
	}
	return s, containerOf(config.LayoutFormat)
}

// restoreBlocks is the inverse of storedEarlier.
func (s *settings) restoreBlocks() {
	if s.Tokens != nil {
		s.Blocks = []block{{"tokens", &tokens.Block{Encoder: s.Encoder, Tokens: s.Tokens}}}
	} else if s.Encoder != nil {
		s.Blocks = []block{{"pooled", s.Encoder}}
	}
	s.earlierBlocks = earlierBlocks{}
}

// legacySelection is that of phase.Run.LegacySelection, in which a unit's first image alone decides.
func (p *guide) legacySelection(m *model, signal float64) selection {
	every := max(1, int(signal/(uncachedSignal/2)))
	if m.Slow {
		every = max(1, p.run.Spec.Nominal()/phase.UsualBatch)
	}
	return selection{1 / float64(every), uint32(every), validationEvery}
}

func (t *guideTask) legacyReads(images []uint32, round int) bool {
	return t.legacyEvery == 1 || (crc32.ChecksumIEEE(t.Data.Image(int(images[0])))+uint32(round))%t.legacyEvery == 0
}

func (r *reader) legacyValidates(images []uint32) bool {
	return crc32.ChecksumIEEE(r.quantised(int(images[0])))%validationEvery == 0
}

type clustering = components.KMeans

func (s *settings) chooseComponents(signal float64) {
	if s.clusters {
		s.Components = components.Count(signal / float64(s.Classes))
	}
}

// earlierMeans are those of a model's components.
type earlierMeans struct {
	components           int // of each class, or 0
	offsets, proportions []float32
}

func (m *model) addComponents(n int) {
	m.earlierMeans = earlierMeans{n, m.allocate("offsets", m.classes, n, m.dim), m.allocate("proportions", m.classes, n)}
}

func (m *model) byComponent() components.Means {
	return components.Means{Classes: m.classes, N: m.components, Dim: m.dim, Offsets: m.offsets, Proportions: m.proportions}
}

// addClustering is only for runs without attributes.
func (t *training) addClustering() {
	t.clustering = components.NewKMeans(t.byComponent(), t.ends[deviationStage], t.ends[meanStage], t.sumDim())
	t.state = append(t.state, t.clustering.Fields()...)
}

func (t *training) contributeByComponent(dst []float32, images []uint32, touch func(from, to int), r *reader) {
	t.clustering.Contribute(t.estimator(), dst, images, touch, func(i int) (int, []float32) {
		features := r.cached(i)
		linalg.Multiply(features, features, t.emphasis)
		return r.Data.Label(i), features
	})
}

// earlierNotes are a report's sentences on what only these formats do.
func (p *guide) earlierNotes(r *release) (notes string) {
	for _, k := range p.settings.kinds() {
		if !slices.ContainsFunc(r.models, func(m *model) bool { return m.Name == k.About().Name }) {
			notes += " The guide leaves " + k.About().Short + " aside, since a classifier of them knew no class better than chance."
		}
	}
	if n := r.divided(); n > 0 {
		notes += fmt.Sprintf(" Two distinct modes were found, and are kept apart, in %d of the %d classes.", n, r.Classes)
	}
	return notes
}

// divided is the number of classes that have distinct components in some model.
func (r *release) divided() (n int) {
	for class := 0; class < r.Classes && r.Components > 0; class++ {
		if slices.ContainsFunc(r.models, func(m *model) bool { return m.byComponent().Distinct(class) }) {
			n++
		}
	}
	return n
}

// targets are the classes' means, and then their components'.
func (m *model) targets(cohort int) []float32 {
	if m.components == 0 {
		return slices.Clone(m.means)
	}
	return slices.Concat(m.means, m.byComponent().Targets(m.means, cohort))
}

// retarget gives each member a component of its class in place of the class, by its statistics of the last step.
func (o *optimizer) retarget(s device.Stream, members []member) (err error) {
	for _, m := range o.terms {
		for first := 0; first < len(members); first += o.Steering.Cohort {
			class, values := members[first].Class, make([][]float32, o.Steering.Cohort)
			if !m.byComponent().Distinct(class) {
				continue
			}
			for j := range values {
				values[j] = make([]float32, m.length)
				err = errors.Join(err, s.Output(m.name(statisticsName), first+j, values[j]))
			}
			for j, k := range m.byComponent().Assign(class, values, m.gains, m.Metric) {
				err = errors.Join(err, s.SetIndex(m.name(targetName), first+j, m.classes+class*m.components+k))
			}
		}
	}
	return err
}
