// Package runplan resolves a config against its base: which phases a run has, and their
// calibrated mechanisms. It opens no private file. The run, the forecast and `init` start from it.
package runplan

import (
	"errors"
	"fmt"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/method"
	"github.com/dploda/dploda/internal/method/stored"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/model/pretrained"
)

// Plan is everything that follows from a config and its base, before any
// private image is opened.
type Plan struct {
	phase.Run
	Trainer      phase.Trainer
	Network      phase.NetworkTrainer // the trainer; nil where it trains no network
	Generative   phase.Generative     // the trainer; nil where the run makes no images
	Mechanisms   []plan.Mechanism     // of all phases, in their order
	TrainerIndex int                  // how many come before the trainer's
	// Calibrated are the Mechanisms before their headroom, on the finest grids for the nominal size.
	Calibrated []plan.Mechanism
	noHeadroom bool // see DropHeadroom
}

// Dim is the number of trained parameters.
func (r *Plan) Dim() int { return r.Training().GradientDim() }

// Resolve fits the config to its base and calibrates the noise.
func Resolve(spec *config.RunSpec) (*Plan, error) { return ResolveAt(spec, spec.Base) }

// ResolveAt is Resolve where the config's base lies elsewhere than it says.
func ResolveAt(spec *config.RunSpec, base string) (*Plan, error) {
	r, err := Load(spec, base)
	if err != nil {
		return nil, err
	}
	return r, r.calibrate()
}

// Load is ResolveAt without the noise of DP-SGD, which depends on ε: calibrate adds it.
func Load(spec *config.RunSpec, source string) (*Plan, error) {
	if spec.NeedsTuning() {
		return nil, config.ErrNeedsTuning
	}
	if err := stored.RefuseRun(spec); err != nil {
		return nil, err
	}
	return LoadFinished(spec, source)
}

// LoadFinished is Load for a run that has its results. A superseded method is not refused, and gets no phase.
func LoadFinished(spec *config.RunSpec, source string) (*Plan, error) {
	if !spec.HasBase() {
		return New(spec, nil)
	}
	base, err := LoadBase(spec, source)
	if err != nil {
		return nil, err
	}
	return New(spec, base)
}

// LoadBase loads a run's base from where it lies, at the run's shape.
func LoadBase(spec *config.RunSpec, source string) (*pretrained.Base, error) {
	base, err := pretrained.LoadStored(source)
	if err != nil {
		return nil, err
	}
	base.Source = spec.Base
	if base, err = base.ForThumbnails(spec.Image, spec.Thumbnail); err != nil {
		return nil, fmt.Errorf("image: %w", err)
	}
	return base, nil
}

// New is Load with the base at hand.
func New(spec *config.RunSpec, base *pretrained.Base) (*Plan, error) {
	encoder, err := loadEncoder(spec)
	if err != nil {
		return nil, err
	}
	return newPlan(spec, base, encoder)
}

// newPlan asks each method for its phase.
func newPlan(spec *config.RunSpec, base *pretrained.Base, encoder *vit.Model) (*Plan, error) {
	data := spec.JointData()
	r := &Plan{Run: phase.Run{Spec: spec, Base: base, Encoder: encoder, Classes: inputs.ClassNames(data), Attributes: data.Attributes.Schema(), Regions: data.Annotations.Schema()}}
	if len(r.Classes) == 0 {
		return nil, errors.New("data.class_names must list the classes of the images")
	}
	for _, m := range method.All {
		if m.Fixed != nil && m.Fixed(&r.Run) > 0 {
			r.Fixed = append(r.Fixed, m.Fixed(&r.Run))
		}
	}
	for _, m := range method.All {
		if err := r.Add(m); err != nil {
			return nil, err
		}
	}
	for _, p := range r.Phases {
		if t, ok := p.(phase.Trainer); ok {
			r.Trainer, r.TrainerIndex = t, len(r.Mechanisms)
		}
		r.Mechanisms = append(r.Mechanisms, p.About().Mechanisms...)
	}
	r.Network, _ = r.Trainer.(phase.NetworkTrainer)
	if r.Generative, _ = r.Trainer.(phase.Generative); r.Generative == nil {
		return r, nil
	}
	return r, r.checkSampling()
}

// AtEpsilon is a plan that Load made, with another ε and its noise calibrated.
func (r *Plan) AtEpsilon(epsilon float64) (*Plan, error) {
	spec := *r.Spec
	spec.Privacy.Epsilon = epsilon
	own, err := newPlan(&spec, r.Base, r.Encoder) // a phase may take a share of ε
	if err != nil {
		return nil, err
	}
	return own, own.calibrate()
}

// LedgerUnit is the unit of privacy: an image or a group.
func (r *Plan) LedgerUnit() ledger.Unit {
	if r.Spec.Data.Grouped() {
		return ledger.UnitGroup
	}
	return ledger.UnitImage
}

// LedgerAdjacency is Adjacency as the ledger records it.
func (r *Plan) LedgerAdjacency() ledger.Adjacency {
	if r.Spec.Privacy.Adjacency == config.ReplaceOne {
		return ledger.ReplaceOne
	}
	return ledger.AddRemove
}
