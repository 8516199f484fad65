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

// withFormat5 lets a method run and audit that format too. The registry has the earlier ones.
func withFormat5(m, labels phase.Method) phase.Method {
	m.New = func(r *phase.Run) (phase.Phase, error) {
		if c := r.Spec.Mixture; c != nil && c.Format == config.TokenFormat {
			return joint.Method.New(r)
		}
		return newPhase(r)
	}
	m.Variants = append(m.Variants, joint.Method)
	return effects.Audited(m, labels, joint.Method.Attack.Name, joint.AuditedOnPixels)
}

// format reads the file of every release.
var format = sampler.Format{
	File: file,
	Open: func(g *sampler.Generator, recipe *results.Recipe, content []byte) (sampler.Link, error) {
		d, err := read(content)
		if err != nil {
			return nil, err
		}
		if d == nil {
			return format3.Format.Open(g, recipe, content)
		}
		return d.open(g, recipe)
	},
	Describe: func(content []byte) (string, error) {
		d, err := read(content)
		if err != nil {
			return "", err
		}
		if d == nil {
			return format3.Format.Describe(content)
		}
		return d.String(), nil
	},
}

// read returns nil for any other file, which may be of format 3.
func read(content []byte) (*distribution, error) {
	switch {
	case container.Holds(content):
		m, err := decode(content)
		if err != nil {
			return nil, err
		}
		return m.distribution(), nil
	case joint.Container.Holds(content):
		m, err := joint.Decode(content)
		if err != nil {
			return nil, err
		}
		d := &distribution{Stringer: m, attributes: m.Attributes, start: m.Start}
		if d.classes, d.shape = m.Dims(); m.HasTargets() {
			d.targets = func(class, ordinal int, row attributes.Row, random *draws.Stream) sample {
				return sample{tokenmap.Name: m.Target(class, ordinal, row, random)}
			}
		}
		return d, nil
	case format4.Container.Holds(content):
		m, err := format4.Decode(content)
		if err != nil {
			return nil, err
		}
		d := &distribution{Stringer: m, start: func(class, _ int, _ attributes.Row, random *draws.Stream) ([]float32, float32) {
			return m.Start(class, random)
		}}
		d.classes, d.shape = m.Dims()
		return d, nil
	}
	return nil, nil
}
