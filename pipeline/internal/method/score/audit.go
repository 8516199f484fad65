package score

import (
	"context"
	"slices"
	"sync"

	"github.com/dploda/dploda/audit"
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/attributes"
	"github.com/dploda/dploda/model/draws"
	"github.com/dploda/dploda/pipeline/internal/labelprobe"
	"github.com/dploda/dploda/pipeline/internal/phase"
)

// auditedLabels is the score of as many labels as an image may have.
func auditedLabels(name string, trainer phase.Method, hasClass bool) phase.Method {
	return phase.Method{Attack: audit.Attack{Name: name, Design: audit.OneByOne}, Audit: func(r *phase.Run, steps int) error {
		r.Classes = r.Classes[:2]
		if err := audited(r, steps, trainer); err != nil {
			return err
		}
		if !hasClass {
			r.Classes = r.Classes[:1]
		}
		r.Attributes = slices.Repeat(attributes.Schema{{Values: []string{"0", "1"}}}, attributes.MaxLabels-1)
		r.Attributes[0].Values = []string{"a", "b", "c"}
		p, err := newPhase(r)
		r.Phases[len(r.Phases)-1] = &withProbe{p, sync.OnceValues(func() ([]byte, error) { return randomProbe(r) })}
		return err
	}}
}

// withProbe brings its own probe, since an audit draws no images.
type withProbe struct {
	phase.Phase
	file func() ([]byte, error)
}

func (p *withProbe) Learner(m plan.Mechanism, c *phase.Coordinator) (phase.Learner, error) {
	probe, err := p.file()
	if err != nil {
		return nil, err
	}
	return p.Phase.Learner(m, &phase.Coordinator{Classifier: labelprobe.Prepend(probe, c.Classifier)})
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
