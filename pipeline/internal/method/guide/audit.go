package guide

import (
	"context"

	"gonum.org/v1/gonum/mat"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/internal/vit"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/phase/effects"
	"github.com/dploda/dploda/pipeline/internal/statistics"
	"github.com/dploda/dploda/pipeline/internal/statistics/pooled"
	"github.com/dploda/dploda/pipeline/internal/statistics/tokens"
)

// audited has steps of every stage, two of them for the classifier. Few classes keep its sums short.
func audited(r *phase.Run, _ int) error {
	r.Classes = r.Classes[:3]
	r.Spec.Guide = &config.Guide{Share: 0.1, Steps: 7}
	return r.Add(phase.Method{New: calibrate})
}

// After is Method, which is also audited on the attributes that an earlier method counts.
func After(labels phase.Method) phase.Method {
	return effects.Audited(Method, labels, name, func(r *phase.Run, _ int) error {
		r.Spec.Guide = &config.Guide{Format: config.TokenFormat, Share: 0.1, Steps: 7}
		return r.Add(phase.Method{New: calibrate})
	})
}

// auditedComponents has a step that sums by component.
func auditedComponents(r *phase.Run, steps int) error {
	if err := audited(r, steps); err != nil {
		return err
	}
	p, _ := phase.Find[*guide](r.Phases)
	p.settings.format3, p.settings.Components = false, 2
	p.Mechanisms[0].Dim = newRelease(p.settings).texture().sumDim()
	return nil
}

// auditedEncoder has a tiny encoder of random weights, and a step that sums by component.
func auditedEncoder(r *phase.Run, steps int) error {
	if err := audited(r, steps); err != nil {
		return err
	}
	p, _ := phase.Find[*guide](r.Phases)
	r.Encoder = vit.Random(1)
	p.settings.format3, p.settings.Components = false, 2
	p.settings.Encoder, p.encoderOnly = pooled.NewSettings(r.Encoder, p.settings.image()), true
	return nil
}

// auditedTokens has the covariance of that encoder's tokens too.
func auditedTokens(r *phase.Run, steps int) error {
	if err := auditedEncoder(r, steps); err != nil {
		return err
	}
	p, _ := phase.Find[*guide](r.Phases)
	p.settings.Components, p.settings.Tokens = 0, tokens.NewSettings(r.Encoder, p.settings.image(), p.settings.Encoder.Size)
	return nil
}

// membership writes each class's released means as a combination of the candidates' features, by ridge regression.
// Without noise, only those that were summed get a weight.
func membership(ctx context.Context, content []byte, encoder *vit.Model, candidates dataset.Dataset, dev device.Device) ([]float64, error) {
	const ridge = 0.01
	r, err := decode(content)
	if err != nil {
		return nil, err
	}
	features, means := make([][]float32, candidates.Len()), make([][]float32, r.Classes) // of all models, end to end
	for _, m := range r.models {
		e, err := statistics.NewExtractor(m.kind, r.image(), encoder, dev, 1)
		if err != nil {
			return nil, err
		}
		own, err := e.Extract(ctx, candidates.Len(), func(i int) statistics.Example { return statistics.ExampleOf(candidates.Image(i)) })
		if device.Close(e.Executable); err != nil {
			return nil, err
		}
		for i, f := range own {
			linalg.Clamp(m.standardise(f, f), maxFeature)
			features[i] = append(features[i], f...)
		}
		for class := range means {
			means[class] = append(means[class], m.means[class*m.dim:][:m.dim]...)
		}
	}
	scores, byClass := make([]float64, len(features)), map[int][]int{}
	for i := range features {
		byClass[candidates.Label(i)] = append(byClass[candidates.Label(i)], i)
	}
	for class, members := range byClass {
		gram, weights := mat.NewSymDense(len(members), nil), mat.NewVecDense(len(members), nil)
		for row, i := range members {
			weights.SetVec(row, float64(linalg.Inner(features[i], means[class])))
			for column, j := range members[:row+1] {
				gram.SetSym(row, column, float64(linalg.Inner(features[i], features[j])))
			}
			gram.SetSym(row, row, (1+ridge)*gram.At(row, row))
		}
		if err := weights.SolveVec(gram, weights); err != nil {
			return nil, err
		}
		for row, i := range members {
			scores[i] = weights.AtVec(row)
		}
	}
	return scores, nil
}
