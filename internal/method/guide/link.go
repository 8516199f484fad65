package guide

import (
	_ "embed"
	"fmt"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/network/hub"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/effects"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics"
)

//go:embed guide.py
var module []byte

var format = &sampler.Format{File: File, Open: open, Describe: describe}

// Link steers images by a guide's file. It implements sampler.Steerer.
type Link struct{ *release }

// Read decodes a guide's file.
func Read(content []byte) (Link, error) {
	r, err := decode(content)
	return Link{r}, err
}

func open(g *sampler.Generator, _ *sampler.Recipe, content []byte) (sampler.Link, error) {
	l, err := Read(content)
	if err != nil {
		return nil, err
	}
	return l, l.Check(g)
}

// Check refuses a generator whose classes, base or attributes are not those of the guide.
func (r *release) Check(g *sampler.Generator) error {
	if r.Classes != len(g.Classes) || r.image() != g.Base.Codec().Image || r.thumbnail() != g.Base.Thumbnails().Codec().Image || !phase.DrawsPixels(g.Base) {
		return fmt.Errorf("it has %d classes of %v values, which do not fit the adapter and its base", r.Classes, r.Image)
	}
	return effects.Check(r.Attributes, g)
}

func describe(content []byte) (string, error) {
	if r, err := decodeDirect(content); err == nil {
		return fmt.Sprintf("a direct classifier of %s, for %d classes and images of %v", r.statistics(), r.Classes, r.Image), nil
	}
	r, err := decode(content)
	if err != nil {
		return "", err
	}
	return r.String(), nil
}

func (r *release) String() string {
	text := fmt.Sprintf("a guide whose classifier knows %d of %d classes", r.texture().steered(), r.Classes)
	for i, m := range r.models[1:] {
		if i == 0 {
			text += " by their textures"
		}
		text += fmt.Sprintf(", and %d by %s", m.steered(), m.Short)
	}
	return text
}

// statistics returns the names of the kinds of statistics, for a message.
func (s settings) statistics() string {
	var names []string
	for _, k := range s.kinds() {
		names = append(names, k.About().Name)
	}
	return strings.Join(names, " and ")
}

// Statistics describes the kinds of statistics that the guide has.
func (l Link) Statistics() (kinds []statistics.Info) {
	for _, m := range l.models {
		kinds = append(kinds, m.Info)
	}
	return kinds
}

func (l Link) CohortSize() int { return l.Steering.Cohort }

func (l Link) ClassCounts() []float32 { return l.texture().counts }

func (l Link) Note() string {
	return "The guide turns an image into a feature vector, which consists of " + l.statistics() + ". " +
		"With differential privacy, the run learnt each class's mean feature vector, and a linear classifier that predicts the class from a feature vector. " +
		"As a last step, the pixels of each synthetic image were optimised (steered) to make the image more typical of its class, as judged by the guide. " +
		"Steered images may be easier to classify than real ones, so use them to train a classifier and not to test it."
}

func (l Link) Export(g *sampler.Generator) sampler.Export {
	card := l.Note() + fmt.Sprintf(" The run's diffusers pipeline steers %d images of a class together, so fewer take as long. The network alone does not steer", l.CohortSize())
	if l.enlarges() {
		card += fmt.Sprintf(", and draws thumbnails of %d x %d pixels", l.Thumbnail[0], l.Thumbnail[1])
	}
	settings := map[string]any{"guide": l.settings, "steer_again": g.Settings.SteerAgain}
	if i := slices.IndexFunc(l.models, func(m *model) bool { return m.Encoder != "" }); i >= 0 {
		settings["encoder_settings"] = g.Encoder.Settings()
		card += ". The pipeline needs transformers for the encoder, and takes it from the folder in DPLODA_ENCODER"
		if l.models[i].Encoder == vit.DefaultHash {
			settings["encoder"], _, _ = strings.Cut(strings.TrimPrefix(vit.Default, hub.Prefix), "#")
			card += " or else from the hub"
		}
	}
	return sampler.Export{File: File, Module: module, RunSteps: true, Settings: settings, Card: card + "."}
}
