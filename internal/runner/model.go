package runner

import (
	"fmt"
	"maps"
	"os"
	"runtime"
	"slices"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/runplan"
	"github.com/dploda/dploda/internal/sampler"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/pipeline/results"
)

// model is a generator, with the released files that workers make the same one of.
type model struct {
	*sampler.Generator
	recipe results.Recipe
	files  map[string][]byte // by their names in share/
}

// generator samples from the base with an adapter alone.
func (r *run) generator(a *adapter.Adapter) *sampler.Generator {
	g := r.BaseGenerator(r.dev, r.Classes, sampler.Key(r.drawID(), nil), runtime.NumCPU())
	g.Adapter = a
	return g
}

// loadModel reads what the private phases left in share/.
func (r *run) loadModel() (*model, error) {
	path := r.folder.Share(sampler.AdapterFile)
	a, err := adapter.Load(path, r.Base.Base)
	if err != nil {
		return nil, err
	}
	recipe, err := results.ParseRecipe(a.Sampling)
	if err != nil {
		return nil, fmt.Errorf("%s %w", path, err)
	}
	files := map[string][]byte{}
	for _, p := range r.Phases {
		if name := p.About().File; name != "" {
			if files[name], err = os.ReadFile(r.folder.Share(name)); err != nil {
				return nil, err
			}
		}
	}
	return r.newModel(a, *recipe, files)
}

func (r *run) newModel(a *adapter.Adapter, recipe results.Recipe, files map[string][]byte) (*model, error) {
	m := &model{r.generator(a), recipe, files}
	followTrial(m.Generator, &recipe)
	if err := m.Attach(runplan.Formats(), &recipe, m.files); err != nil {
		return nil, fmt.Errorf("%s: %w", r.folder.Share(), err)
	}
	return m, nil
}

// ablated is a model with only some of its files, and with the adapter before training if untrained.
func (r *run) ablated(m *model, untrained bool, files ...string) (_ *model, err error) {
	a, kept := m.Adapter, maps.Clone(m.files)
	maps.DeleteFunc(kept, func(name string, _ []byte) bool { return !slices.Contains(files, name) })
	if untrained {
		if a, err = r.Generative.Start(); err != nil {
			return nil, err
		}
	}
	return r.newModel(a, m.recipe, kept)
}

// recipe says how the run samples, before the phases have added to it; nil where it does not.
func (r *run) recipe() *results.Recipe {
	if r.Generative == nil {
		return nil
	}
	times := r.Generative.Times()
	return &results.Recipe{
		Format: results.RecipeFormat, Name: r.Spec.Name, RunID: ledger.RunID(r.drawID()).String(), Public: r.Spec.Data.Public, Classes: r.Classes,
		TimeRange: [2]int{times.From, times.To}, Sample: r.Spec.Sample, Autoencoder: r.Base.Traits.Autoencoder, Image: r.Spec.Image, Thumbnail: r.Spec.Thumbnail,
		Encoder: r.EncoderHash(), EncoderSettings: r.identity.EncoderSettings,
	}
}
