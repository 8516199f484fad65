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
)

// audited has steps of every stage, two of them for the classifier. Few classes keep its sums short. With an encoder,
// which is tiny and has random weights, all steps are its block's. Components add a step that sums by them.
func audited(format int, encoder bool, components int) func(*phase.Run, int) error {
	return func(r *phase.Run, _ int) error {
		r.Classes = r.Classes[:3]
		r.Spec.Guide = &config.Guide{Format: format, Share: 0.1, Steps: 7}
		if encoder {
			r.Encoder = vit.Random(1)
		}
		return r.Add(phase.Method{New: func(r *phase.Run) (phase.Phase, error) {
			p := &guide{run: r, settings: settingsOf(r), lastOnly: encoder}
			err := p.calibrate()
			p.trust, p.settings.Components = 1, components
			models := newRelease(p.settings).models
			p.Mechanisms[0].Dim = max(p.Mechanisms[0].Dim, models[len(models)-1].sumDim())
			return p, err
		}})
	}
}

// After is Method, which is also audited on the attributes that an earlier method counts.
func After(labels phase.Method) phase.Method {
	return effects.Audited(Method, labels, name, audited(config.TokenFormat, false, 0))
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
