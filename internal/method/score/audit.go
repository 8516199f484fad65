package score

import (
	"context"
	"slices"
	"sync"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/labelprobe"
	"github.com/dploda/dploda/internal/phase/linearmodel"
	"github.com/dploda/dploda/internal/phase/segmenter"
)

// A variant is a score of so many classes, attributes and kinds of region, and of a direct classifier or none.
type variant struct {
	name                   string
	classes, labels, kinds int
	linear, curves         bool
	direct                 bool // the direct classifier is the run's only model
}

func (v variant) of(trainer phase.Method) phase.Method {
	return phase.Method{Attack: phase.Attack{Name: v.name, Design: phase.OneByOne}, Audit: func(r *phase.Run, steps int) error {
		r.Classes = r.Classes[:2]
		if err := audited(r, steps, trainer); err != nil {
			return err
		}
		r.Classes, r.Regions.Kinds = r.Classes[:v.classes], slices.Repeat([]string{"kind"}, v.kinds)
		if v.labels > 0 {
			r.Attributes = slices.Repeat(attributes.Schema{{Values: []string{"0", "1"}}}, v.labels)
			r.Attributes[0].Values = []string{"a", "b", "c"}
		}
		if v.linear {
			r.Spec.Guide, r.Encoder = &config.Guide{LinearShare: 0.1}, vit.Random(1)
		}
		if v.direct {
			r.Spec.Direct.Kind = config.DirectLinear
			r.Encoder = vit.Random(1)
		}
		if v.curves {
			r.Spec.Score.Specificity = config.UsualSpecificity
		}
		p, err := newPhase(r)
		r.Phases[len(r.Phases)-1] = &withModels{p, sync.OnceValues(func() (phase.Models, error) { return randomModels(r) })}
		return err
	}}
}

// withModels brings its own probe, segmenter and direct classifier, since an audit draws no images.
type withModels struct {
	phase.Phase
	models func() (phase.Models, error)
}

func (p *withModels) Learner(m plan.Mechanism, c *phase.Coordinator) (phase.Learner, error) {
	models, err := p.models()
	if err != nil {
		return nil, err
	}
	if models.Classifier == nil {
		models.Classifier = c.Classifier
	}
	return p.Phase.Learner(m, &phase.Coordinator{Classifier: models.Parameters()})
}

func randomModels(r *phase.Run) (m phase.Models, err error) {
	if r.Spec.Direct.IsLinear() {
		m.Classifier, err = randomLinear(r)
		return m, err
	}
	if len(r.Attributes) > 0 {
		m.Probe, err = randomProbe(r)
	}
	if !r.Regions.Empty() && err == nil {
		m.Segmenter, err = randomSegmenter(r)
	}
	if r.HasLinearModel() && err == nil {
		m.Linear, err = randomLinear(r)
	}
	return m, err
}

func randomLinear(r *phase.Run) ([]byte, error) {
	e := r.Encoder
	labels := linearmodel.LabelsOf(r)
	m := linearmodel.New(linearmodel.Settings{
		Labels: labels, Image: r.Base.Traits.Image,
		Encoder: linearmodel.Encoder{Hash: e.Hash, Layers: []int{e.Layers}, Width: e.Width, Size: [2]int{e.Patch, e.Patch}},
	})
	draws.New(draws.SeedKey(0, "audited classifier")).Stream(0, 0, draws.Noise).Normals(m.Weights)
	return m.Encode()
}

// randomSegmenter learns from one black image with a stripe of each kind, so that it finds regions in any other.
func randomSegmenter(r *phase.Run) ([]byte, error) {
	const copies = 4
	spec := segmenter.For(r)
	images, err := dataset.NewMemory(spec.Shape.C, spec.Shape.H, spec.Shape.W, r.Classes, make([]uint8, copies*spec.Shape.Len()), make([]uint16, copies))
	if err != nil {
		return nil, err
	}
	mask := make([]uint8, spec.Shape.H*spec.Shape.W)
	for i := range mask {
		mask[i] = uint8(i * (1 + len(spec.Kinds)) / len(mask))
	}
	return spec.Fit(context.Background(), images, func(int) regions.Annotation { return regions.Annotation{Mask: mask} })
}

// randomProbe learns rare findings from the brightness of noise, so the canaries' rows are far longer than it expects.
func randomProbe(r *phase.Run) ([]byte, error) {
	const n, levels = 32, 4
	spec, random := labelprobe.For(r), draws.New(draws.SeedKey(0, "audited probe")).Stream(0, 0, draws.Noise)
	pixels := make([]uint8, n*spec.Shape.Len())
	for i := range pixels {
		pixels[i] = uint8(random.Intn(64) + 64*(i/spec.Shape.Len()%levels))
	}
	images, err := dataset.NewMemory(spec.Shape.C, spec.Shape.H, spec.Shape.W, r.Classes, pixels, make([]uint16, n))
	if err != nil {
		return nil, err
	}
	return spec.Fit(context.Background(), images, func(i int) attributes.Row {
		row := make(attributes.Row, len(r.Attributes))
		for j := i % levels; j < len(row); j += 2 * levels {
			row[j] = 1
		}
		return row
	})
}
