package guide

import (
	"context"
	_ "embed"
	"fmt"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/network/hub"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/internal/numeric/resample"
	"github.com/dploda/dploda/internal/vit"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/sampler"
	"github.com/dploda/dploda/pipeline/results"
)

//go:embed guide.py
var module []byte

var format = sampler.Format{File: file, Open: open, Describe: describe}

// link implements sampler.Steerer.
type link struct{ *release }

func open(g *sampler.Generator, _ *results.Recipe, content []byte) (sampler.Link, error) {
	r, err := decode(content)
	if err != nil {
		return nil, err
	}
	if r.Classes != len(g.Classes) || r.image() != g.Base.Codec().Image || r.thumbnail() != g.Base.Thumbnails().Codec().Image || !phase.DrawsPixels(g.Base) {
		return nil, fmt.Errorf("it has %d classes of %v values, which do not fit the adapter and its base", r.Classes, r.Image)
	}
	return link{r}, nil
}

func describe(content []byte) (string, error) {
	r, err := decode(content)
	if err != nil {
		return "", err
	}
	if r.Direct {
		return fmt.Sprintf("a direct classifier of %s, for %d classes and images of %v", r.statistics(), r.Classes, r.Image), nil
	}
	text := fmt.Sprintf("a guide whose classifier knows %d of %d classes", r.texture().steered(), r.Classes)
	if r.Encoder != nil {
		text += fmt.Sprintf(" by their textures, and %d by an encoder's features", r.models[1].steered())
	}
	return text, nil
}

// statistics names them for people.
func (s settings) statistics() string {
	if s.Encoder != nil {
		return "texture statistics and features of a pre-trained encoder"
	}
	return "texture statistics"
}

func (l link) CohortSize() int { return l.Steering.Cohort }

// passes implements sampler.Steering. Those that a guide does not have are nil.
type passes struct {
	*release
	prepare, finish, encoded, enlarged *optimizer
}

func (l link) Compile(g *sampler.Generator) (_ sampler.Steering, err error) {
	compile := func(shape device.Shape, p pass, models []*model) (o *optimizer) {
		if err == nil {
			o, err = l.newOptimizer(g.Device, shape, p, models, g.Encoder)
		}
		return o
	}
	s, textures := l.Steering, l.models[:1]
	p := &passes{release: l.release, prepare: compile(l.thumbnail(), s.Prepare, textures), finish: compile(l.thumbnail(), s.Finish, textures)}
	if l.Encoder != nil {
		p.encoded = compile(l.image(), l.Encoder.Pass, l.models)
	}
	if l.enlarges() && s.Enlarge.Steps > 0 {
		p.enlarged = compile(l.image(), s.Enlarge, textures)
	}
	return p, err
}

func (p *passes) Prepare(ctx context.Context, cohorts []sampler.Cohort) error {
	return p.prepare.steer(ctx, cohorts)
}

func (p *passes) Finish(ctx context.Context, cohorts []sampler.Cohort) error {
	return p.finish.steer(ctx, cohorts)
}

func (p *passes) Enlarge(ctx context.Context, cohorts []sampler.Cohort) (err error) {
	if p.enlarges() {
		for _, c := range cohorts {
			p.interpolate(c)
		}
	}
	for _, o := range []*optimizer{p.enlarged, p.encoded} {
		if err == nil && o != nil {
			err = o.steer(ctx, cohorts)
		}
	}
	return err
}

func (p *passes) Close() {
	for _, o := range []*optimizer{p.prepare, p.finish, p.encoded, p.enlarged} {
		if o != nil {
			device.Close(o.Executable)
		}
	}
}

// interpolate enlarges thumbnails, and adds the grain from which their detail grows.
func (p *passes) interpolate(c sampler.Cohort) {
	shape := p.image()
	scaler, grain := resample.New(p.thumbnail(), shape.H, shape.W), make([]float32, shape.H*shape.W)
	for i, thumbnail := range c.Images {
		c.Images[i] = make([]float32, shape.Len())
		resample.Scale(scaler, c.Images[i], thumbnail)
		c.Random.Normals(grain)
		for plane := range slices.Chunk(c.Images[i], len(grain)) {
			linalg.AddScaled(plane, p.Steering.Grain, grain)
		}
	}
}

func (l link) ClassCounts() []float32 { return l.texture().counts }

func (l link) Note() string {
	return "The images were steered toward their classes by differentially private " + l.statistics() + " and a private classifier, and may be easier to classify than real ones."
}

func (l link) Export(*sampler.Generator) sampler.Export {
	card := l.Note() + fmt.Sprintf(" The run's diffusers pipeline steers %d images of a class together, so fewer take as long. The network alone does not steer", l.CohortSize())
	if l.enlarges() {
		card += fmt.Sprintf(", and draws thumbnails of %d x %d pixels", l.Thumbnail[0], l.Thumbnail[1])
	}
	settings := map[string]any{"guide": l.settings}
	if l.Encoder != nil {
		card += ". The pipeline needs transformers for the encoder, and takes it from the folder in DPLODA_ENCODER"
		if l.Encoder.Hash == vit.DefaultHash {
			settings["encoder"], _, _ = strings.Cut(strings.TrimPrefix(vit.Default, hub.Prefix), "#")
			card += " or else from the hub"
		}
	}
	return sampler.Export{File: file, Module: module, RunSteps: true, Settings: settings, Card: card + "."}
}
