package mixture

import (
	"github.com/dploda/dploda/internal/attributes"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/model/draws"
	"github.com/dploda/dploda/pipeline/internal/method/mixture/format3"
	"github.com/dploda/dploda/pipeline/internal/method/mixture/format4"
	"github.com/dploda/dploda/pipeline/internal/method/mixture/joint"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/phase/effects"
	"github.com/dploda/dploda/pipeline/internal/sampler"
	"github.com/dploda/dploda/pipeline/internal/statistics/tokenmap"
	"github.com/dploda/dploda/pipeline/results"
)

// This file has what only formats 3 to 5 need.

// earlierPhase is that of format 5, or nil. The registry has the others.
func earlierPhase(r *phase.Run) (phase.Phase, error) {
	if c := r.Spec.Mixture; c != nil && c.Format == config.TokenFormat {
		return joint.Method.New(r)
	}
	return nil, nil
}

// withEarlierAudits adds those of format 5.
func withEarlierAudits(m, labels phase.Method) phase.Method {
	m.Variants = append(m.Variants, joint.Method)
	return effects.Audited(m, labels, joint.Method.Attack.Name, joint.AuditedOnPixels)
}

func openEarlier(g *sampler.Generator, recipe *results.Recipe, content []byte) (sampler.Link, error) {
	l, description, err := readEarlier(content)
	if err != nil {
		return nil, err
	}
	if description == "" {
		return format3.Format.Open(g, recipe, content)
	}
	return l.attach(g, recipe)
}

func describeEarlier(content []byte) (string, error) {
	if _, description, err := readEarlier(content); err != nil || description != "" {
		return description, err
	}
	return format3.Format.Describe(content)
}

// readEarlier has no description of any other file than one of format 4 or 5.
func readEarlier(content []byte) (l link, description string, _ error) {
	switch {
	case joint.Container.Holds(content):
		m, err := joint.Decode(content)
		if err != nil {
			return l, "", err
		}
		l = link{spec: spec{Shape: m.Shape, Classes: m.Classes, Attributes: m.Attributes}, start: m.Start}
		if m.HasTargets() {
			l.targets = func(class, ordinal int, row attributes.Row, random *draws.Stream) sample {
				return sample{tokenmap.Name: m.Target(class, ordinal, row, random)}
			}
		}
		return l, m.String(), nil
	case format4.Container.Holds(content):
		m, err := format4.Decode(content)
		if err != nil {
			return l, "", err
		}
		classes, i := m.Dims()
		l = link{spec: spec{Shape: [3]int{i.C, i.H, i.W}, Classes: classes}, start: func(class, _ int, _ attributes.Row, random *draws.Stream) ([]float32, float32) {
			return m.Start(class, random)
		}}
		return l, m.String(), nil
	}
	return l, "", nil
}
