package teacher

import (
	"context"
	"fmt"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/nn/encoder"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/model/pretrained"
)

// File lies beside the adapter of a run that had a teacher.
const File = "teacher.safetensors"

// Format labels the images, and supplies the public ones.
var Format = sampler.Format{File: File, Describe: describe, Open: func(g *sampler.Generator, recipe *sampler.Recipe, content []byte) (sampler.Link, error) {
	if recipe.Teacher == nil {
		return nil, nil
	}
	if t := recipe.Teacher; !(t.Trust >= 0 && t.Trust <= 1 && t.Temperature > 0) {
		return nil, fmt.Errorf("the adapter trusts it by %v at the temperature %v, which cannot be", t.Trust, t.Temperature)
	}
	return open(*recipe.Teacher, content, len(g.Classes), g.Base)
}}

// Link gives images their soft labels, and hands out the public images that the teacher chose.
type Link struct {
	Settings sampler.Teaching
	Teacher  *Teacher
	Encoder  *encoder.Encoder
	Chosen   [][]int // of the base's public images, by class; nil or empty where the network draws
}

// open checks a teacher's file against a number of classes and a base.
func open(settings sampler.Teaching, content []byte, classes int, base *pretrained.Base) (_ *Link, err error) {
	l := &Link{Settings: settings, Encoder: base.Encoder}
	if l.Teacher, err = Parse(content); err != nil {
		return nil, err
	}
	if l.Encoder == nil || l.Encoder.Hash != l.Teacher.Encoder {
		if l.Encoder, err = encoder.Shipped(); err != nil { // the base may have got its own since
			return nil, err
		}
	}
	switch {
	case l.Encoder.Hash != l.Teacher.Encoder, settings.Knowledge != "" && settings.Knowledge != base.Knowledge:
		return nil, fmt.Errorf("base %s lacks the encoder or the public images that its run had: give that run's base with --base", base.Source)
	case l.Teacher.Classes() != classes || l.Teacher.Dimensions() != l.Encoder.Dimensions():
		return nil, fmt.Errorf("it tells %d classes by %d features, not %d by %d", l.Teacher.Classes(), l.Teacher.Dimensions(), classes, l.Encoder.Dimensions())
	case settings.Knowledge == "":
		return l, nil
	}
	features, err := base.PublicFeatures(l.Encoder)
	l.Chosen = l.Teacher.Choose(features)
	return l, err
}

func describe(content []byte) (string, error) {
	t, err := Parse(content)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("a teacher of %d classes on %d features", t.Classes(), t.Dimensions()), nil
}

// FeatureEncoder lets later links work on the same features.
func (l *Link) FeatureEncoder() *encoder.Encoder { return l.Encoder }

// Labels implements sampler.Labeler.
func (l *Link) Labels(g *sampler.Generator) (sampler.LabelFunc, error) {
	mapper, err := l.Encoder.On(g.Device, max(1, g.Threads))
	return func(ctx context.Context, g *sampler.Generator, first int, pixels []uint8) (labels []float32, _ error) {
		features, err := l.features(ctx, g, mapper, first, pixels)
		for i, f := range features {
			labels = append(labels, l.Teacher.Label(f, g.Class(first+i), l.Settings.Temperature, l.Settings.Trust)...)
		}
		return labels, err
	}, err
}

// features returns the features of the images from index first on. For public images it takes them from the base.
func (l *Link) features(ctx context.Context, g *sampler.Generator, mapper *encoder.Mapper, first int, pixels []uint8) ([][]float32, error) {
	shape := g.Base.Codec().Image
	features := make([][]float32, len(pixels)/shape.Len())
	var missing []int
	for i := range features {
		if id, _, ok := l.source(g, first+i); ok {
			features[i] = g.Base.Public.Features[id]
		} else {
			missing = append(missing, i)
		}
	}
	images, err := dataset.NewMemory(shape.C, shape.H, shape.W, g.Classes, pixels, make([]uint16, len(features)))
	if err != nil {
		return nil, err
	}
	computed, err := mapper.Features(ctx, images, missing)
	if err != nil {
		return nil, err
	}
	for at, i := range missing {
		features[i] = computed[at]
	}
	return features, nil
}

// Balance implements sampler.Labeler.
func (l *Link) Balance(g *sampler.Generator, soft []float32) {
	Balance(soft, len(g.Classes), g.Class)
}

// Export implements sampler.Exporter.
func (l *Link) Export(*sampler.Generator) sampler.Export {
	supplied := "its soft labels"
	if l.Settings.Knowledge != "" {
		supplied += " and the public images that it chose"
	}
	return sampler.Export{Card: "The run also had a teacher, which is no part of this model: " + supplied + " come from `dploda sample`."}
}
