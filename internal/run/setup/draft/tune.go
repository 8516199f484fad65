package draft

import (
	"math"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/model/pretrained"
)

// Tune returns the run of a config, with tuned values for the keys that it leaves out if it asks for these.
// They follow from public values alone: the base, the encoder, the shape, the labels, the nominal size and
// (ε, δ). source is where the base lies.
func Tune(spec *config.RunSpec, source string) (*config.RunSpec, error) {
	return tune(spec, source, false)
}

// tune gives the values of asExported if exported is set.
func tune(spec *config.RunSpec, source string, exported bool) (*config.RunSpec, error) {
	if !spec.NeedsTuning() {
		return spec, nil
	}
	base, err := runplan.LoadBase(spec, source)
	if err != nil {
		return nil, err
	}
	tuned := spec.Clone()
	tuned.Defaults = ""
	r := runOf(tuned, base)
	if err = setTuned(r, spec.Data.Grouped()); err == nil && exported {
		err = asExported(r)
	}
	if err != nil {
		return nil, err
	}
	targets := tuned.Adapter.Targets
	followOwnRate := func() {
		if !exported && slices.Contains(spec.Decided(), "finetune.learning_rate") {
			tuned.Finetune.FinalLearningRate = config.TenthOf(spec.Finetune.LearningRate)
		}
	}
	followOwnRate()
	// An impossible config must not reach the plan, and only this error has its place in the file.
	if _, err := spec.WithTuned(tuned); err != nil {
		return nil, err
	}
	if err := fitToNoise(tuned, func() (*runplan.Plan, error) { return runplan.New(tuned, base) }); err != nil {
		return nil, err
	}
	if spec.Adapter.Kind == "full" && !exported {
		trainOwnWeights(tuned, base, targets)
	}
	followOwnRate() // The rules above may have set both rates again.
	return spec.WithTuned(tuned)
}

// trainOwnWeights keeps all of the usual targets. It lowers the rate, since the base's weights are trained already,
// where an adapter's begin at zero. The class embedding keeps its own rate. Source: the runs of examples/compare-mnist.yaml.
func trainOwnWeights(s *config.RunSpec, base *pretrained.Base, targets []string) {
	const slower = 10
	s.Adapter.Targets = targets
	setLearningRate(&s.Finetune, math.Round(s.Finetune.LearningRate*1e6)/(1e6*slower))
	if base.Text == nil {
		s.Adapter.ClassMultiplier *= slower
	}
}

// TuneForFolder tunes the config of a run in a folder. A run that has begun there keeps the values that it stored,
// whatever the rules would give today. If they are lost, it gets those that have the folder's hash.
// Failing that it gets today's, which the folder refuses if they are others.
func TuneForFolder(spec *config.RunSpec, source, folder string) (*config.RunSpec, error) {
	switch {
	case !spec.NeedsTuning() || !disk.Exists(folder, "stages", rundir.MarkAdmitted):
	case !disk.Exists(folder, rundir.ConfigFile):
		if exported, err := tune(spec, source, true); err == nil && rundir.IsBound(folder, exported.Hash()) {
			return exported, nil
		}
	default:
		begun, err := config.ReadRun(filepath.Join(folder, rundir.ConfigFile))
		if err != nil {
			return nil, err
		}
		if same, err := spec.WithTuned(begun); err == nil && same.Hash() == begun.Hash() {
			return same, nil
		}
	}
	return Tune(spec, source)
}

// runOf describes the run of a whole config to the rules.
func runOf(spec *config.RunSpec, base *pretrained.Base) *phase.Run {
	data := spec.JointData()
	return &phase.Run{
		Spec: spec, Base: base, Classes: inputs.ClassNames(data),
		Attributes: data.Attributes.Schema(), Regions: data.Annotations.Schema(),
	}
}

// setTuned sets all tuned keys of r.Spec but those of fitToNoise. Of its earlier settings, only two count:
// whether it has a mixture or a guide, and its encoder.
func setTuned(r *phase.Run, grouped bool) error {
	s := r.Spec
	adaptersAlone := s.Mixture == nil && s.Guide == nil
	encoder := s.Encoder()
	s.ResetTraining()
	s.Guide = nil
	s.Regions = nil
	if err := recommend(r, grouped); err != nil {
		return err
	}
	channels := slices.Max(r.Base.Layout().Levels)
	if adaptersAlone {
		lodaAlone(s, channels, r.Base.Traits.Unshuffle, grouped)
	}
	if r.Base.Text != nil {
		textToImage(s, channels)
	}
	s.Sample.Images = boundImages(r, s.Sample.Images)
	if len(r.Classes) == 1 { // there is nothing to classify
		s.Evaluate.Classifiers = []string{}
	}
	if encoder != "" && s.Guide != nil {
		return withEncoder(r, encoder)
	}
	return nil
}
