package labels

import (
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/sampler"
)

//go:embed labels.py
var module []byte

var format = sampler.Format{File: file, Open: open, Describe: describe}

// link implements sampler.Attributer, Counter and Exporter.
type link struct {
	model    *model
	settings settings
}

// open also gives the classes their released proportions: the other labels' frequencies depend on them.
func open(g *sampler.Generator, _ *sampler.Recipe, content []byte) (sampler.Link, error) {
	l, err := decode(content)
	if err != nil {
		return nil, err
	}
	if !slices.Equal(l.model.Classes, g.Classes) {
		return nil, errors.New("it has other classes than the adapter")
	}
	if g.Turn == nil {
		g.Turn = sampler.ProportionalTurn(l.ClassCounts())
	}
	return l, nil
}

func describe(content []byte) (string, error) {
	l, err := decode(content)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("the noised frequencies and pairwise relations of the labels %s", strings.Join(l.Table().Columns(), ", ")), nil
}

func (l link) Table() attributes.Table { return l.model.Table }
func (l link) ClassCounts() []float32  { return l.model.sizes }

func (l link) Row(g *sampler.Generator, index int) attributes.Row {
	return l.model.draw(g.Class(index), g.Where, draws.New(g.Key).Stream(uint64(index), 0, draws.Condition))
}

func (l link) Matching(where attributes.Row) (units []float64, noise float64) {
	for k, size := range l.model.sizes {
		units = append(units, float64(size)*total(l.model.likelihoods(k, where))/float64(l.model.components))
	}
	return units, float64(l.settings.CountNoise)
}

func (l link) Export(*sampler.Generator) sampler.Export {
	return sampler.Export{
		File: file, Module: module, Settings: map[string]any{"table": l.Table(), "min_probability": minProbability, "min_likelihood": minLikelihood},
		Card: "Each image has several labels, which the output's `labels` lists. `where={LABEL: VALUE}` fixes some of them, and the others follow. Without `class_labels`, the classes have their noised proportions.",
	}
}
