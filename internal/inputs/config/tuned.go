package config

import (
	"errors"
	"math"
	"reflect"
	"slices"
	"strings"
)

// DefaultsTuned is the value in "defaults: tuned". Keys that such a config omits are computed from its ε, nominal size and other public settings.
const DefaultsTuned = "tuned"

// ErrNeedsTuning is returned for a config with "defaults: tuned" by code that lacks the base and the encoder to tune it with.
var ErrNeedsTuning = errors.New("a config with 'defaults: tuned' cannot be taken here: " +
	"give the whole config, which 'dploda run --dry-run' prints")

// tunedSections are the sections whose keys have tuned values. networkKeys are the exceptions: they name networks,
// which the user chooses.
var (
	tunedSections = []string{"mixture", "guide", "regions", "adapter", "finetune", "sample", "evaluate"}
	networkKeys   = []string{"guide.encoder", "evaluate.features"}
)

// NeedsTuning reports whether the keys that the file leaves out still lack their tuned values. Such a spec
// describes its data and budget, but no run yet: see WithTuned.
func (r *RunSpec) NeedsTuning() bool { return r.Defaults == DefaultsTuned }

// TunedKeys lists the keys that have tuned values, in the sections that the run has.
func (r *RunSpec) TunedKeys() []Key {
	return slices.DeleteFunc(Keys(r), func(k Key) bool {
		section, _, _ := strings.Cut(k.Path, ".")
		return k.Section() != nil || !slices.Contains(tunedSections, section) || slices.Contains(networkKeys, k.Path)
	})
}

// Clone returns a copy whose tuned keys can be set without changing r.
func (r *RunSpec) Clone() *RunSpec {
	c := *r
	c.Overrides = slices.Clone(r.Overrides)
	if r.Mixture != nil {
		c.Mixture = new(*r.Mixture)
	}
	if r.Guide != nil {
		c.Guide = new(*r.Guide)
	}
	if r.Regions != nil {
		c.Regions = new(*r.Regions)
	}
	return &c
}

// ResetTraining gives the sections adapter, finetune, sample and evaluate their fixed defaults.
func (r *RunSpec) ResetTraining() {
	fixed := defaultRun()
	r.Adapter = fixed.Adapter
	r.Finetune = fixed.Finetune
	r.Sample = fixed.Sample
	r.Evaluate = fixed.Evaluate
}

// WithTuned returns r with each key that its file leaves out set to the value in tuned. The result has the same text
// and hash as a config that writes all these values out.
func (r *RunSpec) WithTuned(tuned *RunSpec) (*RunSpec, error) {
	if !r.NeedsTuning() {
		return r, nil
	}
	values := map[string]reflect.Value{}
	for _, k := range tuned.TunedKeys() {
		values[k.Path] = k.Value
	}
	whole := r.Clone()
	whole.Defaults = ""
	whole.file = nil
	for _, k := range whole.TunedKeys() {
		value, known := values[k.Path]
		i := slices.IndexFunc(whole.Overrides, func(o Override) bool { return o.Key == k.Path })
		switch {
		case !known || r.file.has(k.Path):
		case i < 0:
			k.Value.Set(value)
		case whole.Overrides[i].Was != "":
			whole.Overrides[i].Was = inline(value.Interface())
		}
	}
	whole.fill()
	if err := whole.Validate(); err != nil {
		return nil, r.file.locate(err, whole.Overrides)
	}
	return whole, nil
}

// keepFile notes which keys are written, for WithTuned.
func (r *RunSpec) keepFile(file *document) {
	if r.NeedsTuning() {
		r.file = file
	}
}

// lowerFinalRate lets a learning rate fall to a tenth, if it is below the fixed default of the final rate and the file
// names no other.
func (r *RunSpec) lowerFinalRate(file *document) {
	f := &r.Finetune
	if !r.NeedsTuning() && f.LearningRate < f.FinalLearningRate && !file.decides("finetune.final_learning_rate", r.Overrides) {
		f.FinalLearningRate = TenthOf(f.LearningRate)
	}
}

// TenthOf returns the rate to which a learning rate usually falls, without a rounding error in its last digits.
func TenthOf(rate float64) float64 { return math.Round(rate*1e6) / 1e7 }

// checkTuningInputs checks the keys outside data and privacy on which the tuned values depend.
func (r *RunSpec) checkTuningInputs(c *checker) {
	if r.Image != nil {
		c.shape("image", r.Image)
	}
	if r.Thumbnail != nil {
		r.checkThumbnailSize(c)
	}
	r.checkDataShare(c)
	r.checkDomain(c)
}
