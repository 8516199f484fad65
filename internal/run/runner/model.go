package runner

import (
	"fmt"
	"maps"
	"os"
	"runtime"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/method"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/run/runner/tasks"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/pipeline/results"
)

// model is a generator, with the released files from which workers make the same one.
type model struct {
	*sampler.Generator
	recipe results.Recipe
	files  map[string][]byte // by their names in share/
}

// loadModel reads what the private phases left in share/.
func loadModel(p *prepared) (*model, error) {
	path := p.folder.Share(sampler.AdapterFile)
	a, err := adapter.Load(path, p.Base.Base)
	if err != nil {
		return nil, err
	}
	recipe, err := results.ParseRecipe(a.Sampling)
	if err != nil {
		return nil, fmt.Errorf("%s %w", path, err)
	}
	files := map[string][]byte{}
	for _, own := range p.Phases {
		name := own.About().File
		if name == "" || own.About().Dispensable && recipe.Hashes()[name] == "" { // see finishShort
			continue
		}
		if files[name], err = os.ReadFile(p.folder.Share(name)); err != nil {
			return nil, err
		}
	}
	return newModel(p, a, *recipe, files)
}

func newModel(p *prepared, a *adapter.Adapter, recipe results.Recipe, files map[string][]byte) (*model, error) {
	m := &model{newGenerator(p, a), recipe, files}
	tasks.FollowTrial(m.Generator, &recipe)
	if err := m.Attach(method.Formats(), &recipe, m.files); err != nil {
		return nil, fmt.Errorf("%s: %w", p.folder.Share(), err)
	}
	return m, nil
}

// newGenerator returns a generator of the base and an adapter alone.
func newGenerator(p *prepared, a *adapter.Adapter) *sampler.Generator {
	g := p.BaseGenerator(p.dev, p.Classes, sampler.Key(p.drawID(), nil), runtime.NumCPU())
	g.Adapter = a
	return g
}

// publicModel returns the base under its own public classes.
func publicModel(p *prepared) *model {
	return &model{Generator: p.WithPublicClasses(newGenerator(p, nil))}
}

// ablated returns a model with only some of its files and, if untrained, with the adapter before training.
func ablated(p *prepared, m *model, untrained bool, files ...string) (_ *model, err error) {
	a, kept := m.Adapter, maps.Clone(m.files)
	maps.DeleteFunc(kept, func(name string, _ []byte) bool { return !slices.Contains(files, name) })
	if untrained {
		if a, err = p.Generative.Start(); err != nil {
			return nil, err
		}
	}
	return newModel(p, a, m.recipe, kept)
}

// newRecipe returns how the run samples, before the phases have added to it; nil where it does not.
func newRecipe(p *prepared) *results.Recipe {
	if p.Generative == nil {
		return nil
	}
	times := p.Generative.Times()
	return &results.Recipe{
		Format:          results.RecipeFormat,
		Name:            p.Spec.Name,
		RunID:           ledger.RunID(p.drawID()).String(),
		Public:          p.Spec.Data.Public,
		Classes:         p.Classes,
		TimeRange:       [2]int{times.From, times.To},
		Sample:          p.Spec.Sample,
		Autoencoder:     p.Base.Traits.Autoencoder,
		Image:           p.Spec.Image,
		Thumbnail:       p.Spec.Thumbnail,
		Encoder:         p.EncoderHash(),
		EncoderSettings: p.identity.EncoderSettings,
	}
}

// parameters returns what workers draw the model's images from.
func (m *model) parameters() ([]byte, error) {
	return tasks.EncodeSampling(m.Generator, m.recipe, m.files, nil)
}

// collect makes a data set of the model's first n images, which each adds in order.
func (m *model) collect(n int, each func(add func(image []uint8) error) error) (dataset.Dataset, error) {
	labels := make([]uint16, n)
	for i := range labels {
		labels[i] = uint16(m.Class(i))
	}
	shape := m.Base.Codec().Image
	return dataset.Collect(shape.C, shape.H, shape.W, m.Classes, labels, each)
}
