package pipeline

import (
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/distill"
	"github.com/dploda/dploda/model/draws"
	"github.com/dploda/dploda/model/prototype"
	"github.com/dploda/dploda/model/teacher"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/pipeline/sampling"
)

// model is what the private phases released.
type model struct {
	adapter *adapter.Adapter
	centers *prototype.Centers // nil without prototypes
	// teacher is what its phase fills, and teaching the same as it was read back for sampling.
	teacher  *teacher.Teacher
	clusters *distill.Clusters // as teacher is
	teaching *sampling.Teaching
}

// startAdapter is the adapter before any private step, a function of public
// things only.
func (r *resolved) startAdapter() (*adapter.Adapter, error) {
	a, err := adapter.Start(r.base.Base, r.adapter, draws.New(draws.SeedKey(r.spec.Seed, "adapter")))
	if err == nil && r.spec.Adapter.BaseClasses {
		a.KeepClasses(r.base.Base)
	}
	return a, err
}

// startModel is the model before any private step; that of a direct classifier has nothing.
func (r *run) startModel() (*model, error) {
	if r.direct != nil {
		return new(model), nil
	}
	start, err := r.startAdapter()
	if err != nil {
		return nil, err
	}
	start.TestMode = r.opts.TestSeed != nil
	return &model{adapter: start, centers: r.emptyCenters()}, nil
}

// weightsOf are those that DP-SGD begins with.
func (r *resolved) weightsOf(m *model) trainable {
	if r.direct != nil {
		return directWeights{r.direct, r.spec.Seed}
	}
	return m.adapter
}

// saveTrained writes the model with the weights that DP-SGD ended with.
func (r *run) saveTrained(m *model, weights []float32) error {
	if r.direct != nil {
		return r.saveDirect(weights)
	}
	if err := m.adapter.SetFlat(weights); err != nil {
		return err
	}
	return r.saveModel(m)
}

// saveModel writes what fine-tuning released into share/, and how to sample
// from it.
func (r *run) saveModel(m *model) error {
	how := r.recipe()
	for _, p := range r.early() {
		if err := p.save(r, m, how); err != nil {
			return err
		}
	}
	var err error
	if m.adapter.Sampling, err = how.Encode(); err != nil {
		return err
	}
	m.adapter.Device = r.drawnOn()
	return m.adapter.Save(r.folder.Share(sampling.AdapterFile))
}

// loadModel reads what saveModel wrote.
func (r *run) loadModel() (*model, error) {
	a, err := adapter.Load(r.folder.Share(sampling.AdapterFile), r.base.Base)
	if err != nil {
		return nil, err
	}
	m := &model{adapter: a}
	for _, p := range r.early() {
		if err := p.load(r, m); err != nil {
			return nil, err
		}
	}
	return m, nil
}

// recipe says how the run samples.
func (r *run) recipe() *results.Recipe {
	return &results.Recipe{
		Format: results.RecipeFormat, Name: r.spec.Name, RunID: ledger.RunID(r.drawID()).String(), Public: r.spec.Data.Public, Classes: r.train.Classes(),
		TimeRange: [2]int{r.times.From, r.times.To}, Sample: r.spec.Sample, Autoencoder: r.base.Traits.Autoencoder,
	}
}
