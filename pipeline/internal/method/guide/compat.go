package guide

import (
	"errors"
	"hash/crc32"
	"slices"

	"github.com/dploda/dploda/audit"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/pipeline/internal/method/guide/components"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/statistics"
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

var earlierVariants = []phase.Method{
	{Audit: audited(config.LayoutFormat, false, 2), Attack: audit.Attack{Name: name + "-components", Design: audit.EveryStage}},
	{Audit: audited(config.TokenFormat, true, 0), Attack: audit.Attack{Name: name + "-tokens", Design: audit.EveryStage}},
	// The tiny encoder has too few features to tell many canaries apart in one sum.
	{Audit: audited(config.LayoutFormat, true, 2), Attack: audit.Attack{Name: name + "-encoder", Design: audit.OneByOne}},
}

var pooledBlock = blockType{"pooled", func() statistics.Settings { return new(pooled.Settings) }, func(r *phase.Run, s settings) statistics.Settings {
	if r.Encoder == nil || !s.pooled {
		return nil
	}
	return pooled.ForRun(r.Encoder, s.image(), r.Spec.Guide)
}}

// earlierBlocks are how formats 4 and 5 store their one block. They are nil outside a file.
type earlierBlocks struct {
	Encoder *pooled.Settings `json:"encoder,omitempty"`
	Tokens  *tokens.Settings `json:"tokens,omitempty"`
}

// storedEarlier returns the settings as a file has them, and the earliest format that can hold them.
func (s settings) storedEarlier() (_ settings, format int) {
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
		return s, firstFormat
	case s.Tokens != nil || len(s.Attributes) > 0:
		return s, config.TokenFormat
	}
	return s, config.LayoutFormat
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

func (s *source) legacyReads(images []uint32, round int) bool {
	return s.legacyEvery == 1 || (crc32.ChecksumIEEE(s.Data.Image(int(images[0])))+uint32(round))%s.legacyEvery == 0
}

func (r *reader) legacyValidates(images []uint32) bool {
	return crc32.ChecksumIEEE(r.quantised(int(images[0])))%validationEvery == 0
}

type clustering = components.KMeans

func (s *settings) chooseComponents(signal float64) {
	s.Components = components.Count(signal / float64(s.Classes))
}

func (m *model) byComponent() components.Means {
	return components.Means{Classes: m.classes, N: m.components, Dim: m.dim, Offsets: m.offsets, Proportions: m.proportions}
}

func (t *training) newClustering() *clustering {
	return components.NewKMeans(t.byComponent(), t.ends[deviationStage], t.ends[meanStage], t.sumDim())
}

func (t *training) contributeByComponent(dst []float32, images []uint32, touch func(from, to int), r *reader) {
	t.clustering.Contribute(t.estimator(), dst, images, touch, func(i int) (int, []float32) {
		features := r.cached(i)
		linalg.Multiply(features, features, t.emphasis)
		return r.label(i), features
	})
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
