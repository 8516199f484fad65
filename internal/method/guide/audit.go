package guide

import (
	"context"

	"gonum.org/v1/gonum/mat"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/effects"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics"
)

// audited adds a guide that has steps of every stage, two of them for the classifier. Few classes keep its sums short.
func audited(r *phase.Run, _ int) error {
	r.Classes, r.Spec.Guide = r.Classes[:3], &config.Guide{Format: config.Format, Share: 0.1, Steps: 7}
	return r.Add(phase.Method{New: func(r *phase.Run) (phase.Phase, error) {
		p := newGuide(r)
		err := p.calibrateShare()
		p.trust = 1
		return p, err
	}})
}

// After returns Method with a further audit, on the attributes that the labels' method counts.
func After(labels phase.Method) phase.Method {
	return effects.Audited(Method, labels, name, audited)
}

// membership scores each candidate by its weight in a ridge regression of its class's released mean on the candidates'
// features. Without noise, only the images that were summed get a weight.
func membership(ctx context.Context, content []byte, encoder *vit.Model, candidates dataset.Dataset, dev device.Device) ([]float64, error) {
	const ridge = 0.01
	r, err := decode(content)
	if err != nil {
		return nil, err
	}
	features, means := make([][]float32, candidates.Len()), make([][]float32, r.Classes) // of all models, end to end
	for _, m := range r.models {
		own, err := m.features(ctx, &sampler.Generator{Encoder: encoder, Device: dev}, r.image(), candidates.Len(), func(i int) statistics.Example { return statistics.ExampleOf(candidates.Image(i)) })
		if err != nil {
			return nil, err
		}
		for i, f := range own {
			linalg.Clamp(f, maxFeature)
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
