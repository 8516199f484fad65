// Package phase is the interface between a run and the methods that read private images. Each
// method is a package in internal/method and a line in method.All. Sampling of units, noise,
// ledger, checkpoints and failover are the run's, and the same for all. See docs/architecture.md#extending-dploda.
package phase

import (
	"context"
	"path/filepath"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/autoencoder"
	"github.com/dploda/dploda/model/diffusion"
)

// Method is what a package registers.
type Method struct {
	// New checks the config's section against the base and calibrates the noise. It returns nil
	// if the config does not ask for the phase.
	New func(*Run) (Phase, error)
	// Fixed, unless nil, returns the ε that the phase reserves before the other phases divide the rest; 0 if it
	// reserves none.
	Fixed func(*Run) float64
	// Format, unless nil, reads the file by which the method takes part in sampling.
	Format *sampler.Format
	// Unused, unless nil, says what a config loses by leaving the phase out; "" if nothing.
	Unused func(*Run) string
	// Audit adds a small instance of the phase, with the given number of steps, to a run that has the demo's config and
	// base. It may change both. `dploda audit` attacks each of its mechanisms as Attack says.
	Audit  func(r *Run, steps int) error
	Attack Attack
	// Membership, unless nil, is a membership inference attack on the Format's file. The more likely the run is to have
	// read a candidate, the higher its score.
	Membership func(ctx context.Context, file []byte, encoder *vit.Model, candidates dataset.Dataset, dev device.Device) ([]float64, error)
	// Variants are further pairs of Audit and Attack, for private code that Audit's instance does not reach.
	Variants []Method
}

// Phase is a method fitted to a config. It is immutable, and holds public values only.
//
// Task and Learner are called once for each mechanism, in order. They must use the mechanism
// in their argument, which the ledger admitted or an audit chose, and not the one in Info.Mechanisms.
type Phase interface {
	About() Info
	// Task computes the clipped contributions of units, on a worker.
	Task(plan.Mechanism, *Worker) (Task, error)
	// Learner consumes the noised sums, on a coordinator.
	Learner(plan.Mechanism, *Coordinator) (Learner, error)
	// Forecast is what `dploda plan` says.
	Forecast() Forecast
	// Report returns the phase's section of the report.
	Report(context.Context, *Outcome) (section.Section, error)
}

// Trainer is the phase of DP-SGD, of which a run has one. It takes finetune.steps steps of finetune.batch units, and
// gets the budget that the others leave. Its Info has one mechanism, of which the run reads only Phase and Dim.
type Trainer interface {
	Phase
	// Mechanism returns the phase's mechanism with the noise multiplier that the run calibrated, and with
	// plan.DefaultReserve.
	Mechanism(noise float64) (plan.Mechanism, error)
}

// NetworkTrainer is a Trainer that computes on a device, with package dpsgd. The run probes it and
// measures its steps. Any other Trainer forecasts its time by one Work.
type NetworkTrainer interface {
	Trainer
	List() (*device.OpList, error) // what a step computes
}

// Generative is a Trainer whose result draws images.
type Generative interface {
	NetworkTrainer
	Start() (*adapter.Adapter, error) // the adapter before any private step
	Times() diffusion.Range           // the timesteps at which the adapter is on
}

// Info is what a run must know of a phase. Phases embed it.
type Info struct {
	Name       string           // of its section in the config
	Mechanisms []plan.Mechanism // its releases, in order
	Epsilon    float64          // what the mechanisms cost by themselves, reserves included
	Cheaper    string           // advice on lowering Epsilon, such as "lower guide.share"
	HoldOut    float64          // the share of the units that no other phase may read; one phase of a run has it
	TestImages bool             // instead of a HoldOut, it reads the data folder's test images
	Note       string           // shown when it begins

	// Releases tells the privacy statement which noised statistics the phase leaves in share/. Assumes lists what the
	// guarantee requires of the phase's public inputs.
	Releases string
	Assumes  []string

	File string // what it leaves in share/ for sampling
	// Dispensable makes the model leave File out if the phase stopped after too few steps to be usable.
	Dispensable bool
	Ablations   []Ablation
}

// About implements Phase.
func (i Info) About() Info { return i }

// HeldOut reports whether the phase reads the held-out units. Such a phase runs after the run's classifier is trained.
func (i Info) HeldOut() bool { return i.HoldOut > 0 || i.TestImages }

// Forecast implements Phase, for one that has nothing to say beside the forecast's table.
func (Info) Forecast() Forecast { return Forecast{} }

// Ablation is a classifier that the report trains for comparison, on data declared public.
type Ablation struct {
	// If Title is empty, the classifier is trained on the run's own synthetic images. Otherwise it is trained on a separate set of images, which Title names.
	// The model that draws them has only Files. With Untrained, its adapter is the one from before training.
	Title     string
	Files     []string
	Untrained bool
	Images    int
	// Row is its row in the phase's part of the report.
	Row section.Ablation
}

// AddTo appends the ablation's row to its phase's section, and returns where its accuracy goes.
func (a Ablation) AddTo(s *section.Phase) **float64 {
	s.Ablations = append(s.Ablations, &a.Row)
	return &a.Row.Accuracy
}

// Worker is what a task computes on.
type Worker struct {
	Data    dataset.Dataset
	Latents *autoencoder.Latents // the latents of Data; nil where the network sees pixels
	Units   *dataset.Units       // the units that the phase reads
	Device  device.Device
	Threads int
	// Attributes returns the attributes of an image of Data. It is nil in a run without attributes.
	Attributes func(image int) attributes.Row
	// Annotation returns the masks or boxes of an image of Data. It is nil in a run without any.
	Annotation func(image int) regions.Annotation
}

// Row is an image's attributes, or nil.
func (w *Worker) Row(image int) attributes.Row {
	if w.Attributes == nil {
		return nil
	}
	return w.Attributes(image)
}

// Coordinator is what a phase gets for making its Learner, as Worker is for its Task.
type Coordinator struct {
	TestMode   bool
	Classifier []byte // for a HeldOut phase, the models to test; see Models.Parameters
	// Earlier are the learners of the mechanisms before this one. They have their final state once
	// its steps begin, not yet when it is made.
	Earlier []Learner
}

// An AttributeLearner estimates which attributes go together. Its phase precedes the phases that estimate the
// attributes' effects.
type AttributeLearner interface {
	Moments() attributes.Moments
}

// Output is where the learners save their results, one after another.
type Output struct {
	Folder *rundir.Folder
	Recipe *sampler.Recipe // goes into the adapter's file
	Device string          // the device type that draws the run's own images
	// PostProcess returns the file of a Fit that has a PostProcess.
	PostProcess func(*Fit) ([]byte, error)
}

// Share writes a file into share/ and returns its SHA-256.
func (o *Output) Share(name string, content []byte) (string, error) {
	return sampler.Hash(content), o.Folder.WriteFile(filepath.Join("share", name), content)
}

// Forecast is what a phase costs and gives, whatever the run's ε.
type Forecast struct {
	Summary string   // a line of `dploda plan`
	Details any      // the same for --json
	Notes   []string // what to know before the budget is spent
	Work    []Work
	// ClassSignal is the number of units in an average class divided by the noise multiplier. Only a phase that decides
	// what the run's result shows sets it, and the forecast's verdict then follows from it.
	ClassSignal float64
	Thinned     float64 // the fraction of the phase's budget, in μ² of Gaussian DP, that is lost because it reads only some units
	CacheBytes  int64   // the memory that each worker holds while the phase lasts
}

// Work is a computation whose time is forecast.
type Work struct {
	Name      string // names its measured rate
	Images    int    // in the whole run
	PerSample int    // further images for each synthetic image; their time counts as sampling
	// Step is timed on one thread and random images. If it is nil, the rate of an earlier Work with this Name is used.
	Step func(context.Context, *Worker) (*device.Workload, error)
}

// Outcome is a run whose private phases are over.
type Outcome struct {
	EpsilonAlone *float64           // what the phase's charges cost by themselves; nil in test mode
	Generator    *sampler.Generator // of the run's images; nil where it makes none
	Test         dataset.Dataset    // real held-out images; nil unless the data are declared public
	Folder       *rundir.Folder
	Device       device.Device
}

// Summarise returns the section of a phase that has only a sentence to say, beside its cost.
func (o *Outcome) Summarise(summary string) section.Section {
	return section.Section{Phase: &section.Phase{Summary: summary, EpsilonAlone: o.EpsilonAlone}}
}

// Find returns the first of the phases or learners that is a T. If a learner is a Fit whose Estimator is a T, Find returns that Estimator.
func Find[T, E any](among []E) (found T, ok bool) {
	for _, e := range among {
		found, ok = any(e).(T)
		if fit, has := any(e).(*Fit); has && !ok {
			found, ok = fit.Estimator.(T)
		}
		if ok {
			break
		}
	}
	return found, ok
}
