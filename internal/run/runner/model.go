package runner

import (
	"fmt"
	"maps"
	"os"
	"runtime"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/method"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/run/runner/tasks"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/pipeline/results"
)

// model is a generator, with the released files from which workers make the same one.
type model struct {
	*sampler.Generator
	recipe results.Recipe
	files  map[string][]byte // by their names in share/
	from   modelSource
}

// modelSource makes a run's models from its base and from the files in share/.
type modelSource struct {
	*runplan.Plan
	folder          *rundir.Folder
	dev             device.Device
	drawID          [16]byte // see prepared.drawID
	encoderSettings string
}

func (p *prepared) models() modelSource {
	return modelSource{p.Plan, p.folder, p.dev, p.drawID(), p.identity.EncoderSettings}
}

// load reads what the private phases left in share/.
func (s modelSource) load() (*model, error) {
	path := s.folder.Share(sampler.AdapterFile)
	a, err := adapter.Load(path, s.Base.Base)
	if err != nil {
		return nil, err
	}
	recipe, err := results.ParseRecipe(a.Sampling)
	if err != nil {
		return nil, fmt.Errorf("%s %w", path, err)
	}
	files := map[string][]byte{}
	for _, own := range s.Phases {
		name := own.About().File
		if name == "" || own.About().Dispensable && recipe.Hashes()[name] == "" { // see finishShort
			continue
		}
		if files[name], err = os.ReadFile(s.folder.Share(name)); err != nil {
			return nil, err
		}
	}
	return s.newModel(a, *recipe, files)
}

func (s modelSource) newModel(a *adapter.Adapter, recipe results.Recipe, files map[string][]byte) (*model, error) {
	m := &model{s.newGenerator(a), recipe, files, s}
	tasks.FollowTrial(m.Generator, &recipe)
	if err := m.Attach(method.Formats(), &recipe, m.files); err != nil {
		return nil, fmt.Errorf("%s: %w", s.folder.Share(), err)
	}
	return m, nil
}

// newGenerator returns a generator of the base and an adapter alone.
func (s modelSource) newGenerator(a *adapter.Adapter) *sampler.Generator {
	g := s.BaseGenerator(s.dev, s.Classes, sampler.Key(s.drawID, nil), runtime.NumCPU())
	g.Adapter = a
	return g
}

// publicModel returns the base under its own public classes.
func (s modelSource) publicModel() *model {
	return &model{Generator: s.WithPublicClasses(s.newGenerator(nil)), from: s}
}

// ablated returns a model with only some of its files and, if untrained, with the adapter before training.
func (m *model) ablated(untrained bool, files ...string) (_ *model, err error) {
	a, kept := m.Adapter, maps.Clone(m.files)
	maps.DeleteFunc(kept, func(name string, _ []byte) bool { return !slices.Contains(files, name) })
	if untrained {
		if a, err = m.from.Generative.Start(); err != nil {
			return nil, err
		}
	}
	return m.from.newModel(a, m.recipe, kept)
}

// newRecipe returns the run's sampling recipe, to which the phases then add their files. It returns nil for a run that
// makes no images.
func (s modelSource) newRecipe() *results.Recipe {
	if s.Generative == nil {
		return nil
	}
	times := s.Generative.Times()
	return &results.Recipe{
		Format:          results.RecipeFormat,
		Name:            s.Spec.Name,
		RunID:           ledger.RunID(s.drawID).String(),
		Public:          s.Spec.Data.Public,
		Classes:         s.Classes,
		TimeRange:       [2]int{times.From, times.To},
		Sample:          s.Spec.Sample,
		Autoencoder:     s.Base.Traits.Autoencoder,
		TextEncoder:     s.Base.Traits.TextEncoder,
		Image:           s.Spec.Image,
		Thumbnail:       s.Spec.Thumbnail,
		Encoder:         s.EncoderHash(),
		EncoderSettings: s.encoderSettings,
	}
}

// parameters encodes the model for the workers that draw its images.
func (m *model) parameters() ([]byte, error) {
	return tasks.EncodeSampling(m.Generator, m.recipe, m.files, nil)
}

// collect makes a data set of the model's first n images. The function each must pass them to add in order.
func (m *model) collect(n int, each func(add func(image []uint8) error) error) (dataset.Dataset, error) {
	labels := make([]uint16, n)
	for i := range labels {
		labels[i] = uint16(m.Class(i))
	}
	shape := m.Base.Codec().Image
	return dataset.Collect(shape.C, shape.H, shape.W, m.Classes, labels, each)
}
