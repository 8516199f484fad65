package superseded

import (
	"github.com/dploda/dploda/internal/attributes"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/method/mixture"
	"github.com/dploda/dploda/internal/method/superseded/mixture4"
	"github.com/dploda/dploda/internal/method/superseded/mixture5"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/effects"
	"github.com/dploda/dploda/internal/statistics/tokenmap"
)

// withMixtures makes today's mixture fit format 5, and read the files of formats 4 and 5.
func withMixtures(m, labels phase.Method) phase.Method {
	today := m.New
	m.New = func(r *phase.Run) (phase.Phase, error) {
		if c := r.Spec.Mixture; c != nil && c.Format == config.TokenFormat {
			return mixture5.Method.New(r)
		}
		return today(r)
	}
	m.Format = m.Format.With(mixture4.Container.Holds, mixture.FormatOf(read4)).With(mixture5.Container.Holds, mixture.FormatOf(read5))
	m.Variants = append(m.Variants, mixture5.Method)
	return effects.Audited(m, labels, mixture5.Method.Attack.Name, mixture5.AuditedOnPixels)
}

func read4(content []byte) (mixture.Source, error) {
	m, err := mixture4.Decode(content)
	if err != nil {
		return mixture.Source{}, err
	}
	classes, i := m.Dims()
	return mixture.Source{Description: m.String(), Shape: [3]int{i.C, i.H, i.W}, Classes: classes, Image: func(class, _ int, _ attributes.Row, random *draws.Stream) ([]float32, float32) {
		return m.Start(class, random)
	}}, nil
}

func read5(content []byte) (mixture.Source, error) {
	m, err := mixture5.Decode(content)
	if err != nil {
		return mixture.Source{}, err
	}
	s := mixture.Source{Description: m.String(), Shape: m.Shape, Classes: m.Classes, Attributes: m.Attributes, Image: m.Start}
	if m.HasTargets() {
		s.Targets = func(class, ordinal int, row attributes.Row, random *draws.Stream) map[string][]float32 {
			return map[string][]float32{tokenmap.Name: m.Target(class, ordinal, row, random)}
		}
	}
	return s, nil
}
