package guide

import (
	"context"
	_ "embed"
	"fmt"
	"slices"
	"sync"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/internal/numeric/resample"
	"github.com/dploda/dploda/model/draws"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/sampler"
	"github.com/dploda/dploda/pipeline/results"
)

//go:embed guide.py
var module []byte

var format = sampler.Format{File: file, Open: open, Describe: describe}

// link implements sampler.Steerer.
type link struct {
	*model
	small, large sync.Pool // of optimizers for thumbnails and for images
}

func newLink(m *model) *link {
	l := &link{model: m}
	l.small.New = func() any { return m.newOptimizer(m.Thumbnail) }
	l.large.New = func() any { return m.newOptimizer(m.Image) }
	return l
}

func open(g *sampler.Generator, _ *results.Recipe, content []byte) (sampler.Link, error) {
	m, err := decode(content)
	if err != nil {
		return nil, err
	}
	if m.classes() != len(g.Classes) || m.Image != g.Base.Codec().Image || m.Thumbnail != g.Base.Thumbnails().Codec().Image || !phase.DrawsPixels(g.Base) {
		return nil, fmt.Errorf("it has %d classes of %v values, which do not fit the adapter and its base", m.classes(), m.settings.Image)
	}
	return newLink(m), nil
}

func describe(content []byte) (string, error) {
	m, err := decode(content)
	if err != nil {
		return "", err
	}
	if m.settings.Direct {
		return fmt.Sprintf("a direct classifier of texture statistics, for %d classes and images of %v", m.classes(), m.settings.Image), nil
	}
	return fmt.Sprintf("a guide whose classifier knows %d of %d classes", m.steered(), m.classes()), nil
}

func (m *model) steered() int { return int(linalg.Sum(m.known)) }

func (l *link) CohortSize() int { return l.settings.Steering.Cohort }

func steer(ctx context.Context, optimizers *sync.Pool, images [][]float32, class int, p pass) error {
	o := optimizers.Get().(*optimizer)
	defer optimizers.Put(o)
	return o.steer(ctx, images, class, p)
}

func (l *link) Prepare(ctx context.Context, class int, starts [][]float32) error {
	return steer(ctx, &l.small, starts, class, l.settings.Steering.Prepare)
}

func (l *link) Finish(ctx context.Context, class int, images [][]float32, random *draws.Stream) error {
	s := l.settings.Steering
	if err := steer(ctx, &l.small, images, class, s.Finish); err != nil || l.Image == l.Thumbnail {
		return err
	}
	scaler, grain := resample.New(l.Thumbnail, l.Image.H, l.Image.W), make([]float32, l.Image.H*l.Image.W)
	for i, thumbnail := range images {
		images[i] = make([]float32, l.Image.Len())
		resample.Scale(scaler, images[i], thumbnail)
		random.Normals(grain)
		for plane := range slices.Chunk(images[i], len(grain)) {
			kernel.AddScaled(plane, s.Grain, grain)
		}
	}
	return steer(ctx, &l.large, images, class, s.Enlarge)
}

func (l *link) ClassCounts() []float32 { return l.counts }

func (*link) Note() string {
	return "The images were steered toward their classes by differentially private texture statistics and a private classifier, and may be easier to classify than real ones."
}

func (l *link) Export(*sampler.Generator) sampler.Export {
	card := l.Note() + fmt.Sprintf(" The run's diffusers pipeline steers %d images of a class together, so fewer take as long. The network alone does not steer", l.CohortSize())
	if l.Image != l.Thumbnail {
		card += fmt.Sprintf(", and draws thumbnails of %d x %d pixels", l.Thumbnail.H, l.Thumbnail.W)
	}
	return sampler.Export{File: file, Module: module, RunSteps: true, Settings: map[string]any{"guide": l.settings}, Card: card + "."}
}
