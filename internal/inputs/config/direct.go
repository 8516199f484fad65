package config

import (
	"reflect"
	"slices"
)

// Direct makes a run train a classifier on the private images in place of a generator. The
// section finetune says how; there is no base, and no image is drawn.
type Direct struct {
	// Kind is cnn for a small convolutional network, guide for a linear classifier of texture statistics, or linear for one
	// of an encoder's features. The last two take no augmentation, and of the section finetune only batch and steps.
	Kind string `yaml:"kind"`
	// Image is the [channels, height, width] of the classifier's input. It is public.
	Image []int `yaml:"image"`
	// Encoder is a pre-trained DINOv2, as in guide.encoder. The kind linear needs one, and a guide may have one.
	Encoder string `yaml:"encoder,omitempty"`
	// Degrees is the largest random rotation of an augmented copy.
	Degrees float64 `yaml:"degrees"`
	// Scale is the largest relative change in the size of an augmented copy.
	Scale float64 `yaml:"scale"`
	// Shift is the largest random shift of an augmented copy, as a fraction of its side.
	Shift float64 `yaml:"shift"`
	// Mirror flips half of the augmented copies from left to right.
	Mirror bool `yaml:"mirror"`
}

// The kinds of direct classifiers.
const (
	DirectCNN    = "cnn"
	DirectGuide  = "guide"
	DirectLinear = "linear"
)

// IsGuide reports whether the section exists and asks for the guide's classifier.
func (d *Direct) IsGuide() bool { return d != nil && d.Kind == DirectGuide }

// IsLinear reports whether the section exists and asks for a linear classifier of an encoder's features.
func (d *Direct) IsLinear() bool { return d != nil && d.Kind == DirectLinear }

// OnFeatures reports whether the section exists and asks for a classifier of fixed features, which may be an encoder's.
func (d *Direct) OnFeatures() bool { return d.IsGuide() || d.IsLinear() }

// DefaultDirect returns the defaults of the section direct.
func DefaultDirect() *Direct { return &Direct{Kind: DirectCNN, Image: []int{1, 28, 28}} }

func (d Direct) check(c *checker) {
	c.oneOf("direct.kind", d.Kind, DirectCNN, DirectGuide, DirectLinear)
	c.shape("direct.image", d.Image)
	c.require("direct.encoder", d.Encoder == "" || d.OnFeatures(), "needs direct.kind guide or linear")
	c.require("direct.encoder", d.Encoder != "" || !d.IsLinear(), "must be given with direct.kind linear, such as hf:facebook/dinov2-small")
	c.require("direct.degrees", d.Degrees >= 0 && d.Degrees <= 180, "must lie from 0 to 180, not %v", d.Degrees)
	c.decay("direct.scale", d.Scale)
	c.decay("direct.shift", d.Shift)
}

// checkDirect refuses the keys that a run without a generator would silently ignore.
func (r *RunSpec) checkDirect(c *checker) {
	r.Direct.check(c)
	usual := defaultRun()
	if r.Direct.OnFeatures() {
		c.within("finetune.steps", r.Finetune.Steps, MinGuideSteps, maxSteps)
		c.guideReads("direct", *r.Direct, *DefaultDirect(), "kind", "image", "encoder")
		c.guideReads("finetune", r.Finetune, usual.Finetune, guideFinetuneKeys...)
	}
	for _, k := range []struct {
		key         string
		said, usual any
	}{
		{"base", r.Base, usual.Base},
		{"image", r.Image, usual.Image},
		{"thumbnail", r.Thumbnail, usual.Thumbnail},
		{"mixture", r.Mixture, usual.Mixture},
		{"guide", r.Guide, usual.Guide},
		{"adapter", r.Adapter, usual.Adapter},
		{"finetune.time_range", r.Finetune.TimeRange, usual.Finetune.TimeRange},
		{"finetune.time_power", r.Finetune.TimePower, usual.Finetune.TimePower},
		{"finetune.label_drop", r.Finetune.LabelDrop, usual.Finetune.LabelDrop},
		{"sample", r.Sample, usual.Sample},
		{"evaluate", r.Evaluate, usual.Evaluate},
	} {
		c.require(k.key, reflect.DeepEqual(k.said, k.usual), "is for runs that make images, and the section direct asks for a classifier alone: leave one of them out")
	}
}

// guideFinetuneKeys are the keys of finetune that a direct classifier of fixed features reads.
var guideFinetuneKeys = []string{"batch", "steps"}

// guideReads requires all keys of the section name, except keys, to have their defaults. said is the section as the
// config has it, and usual has the defaults.
func (c *checker) guideReads(name string, said, usual any, keys ...string) {
	for f := range fields(reflect.TypeOf(said)) {
		value := func(section any) any { return reflect.ValueOf(section).FieldByIndex(f.Index).Interface() }
		c.require(name+"."+yamlName(f), slices.Contains(keys, yamlName(f)) || reflect.DeepEqual(value(said), value(usual)), "has no effect with direct.kind guide or linear: leave it out")
	}
}

// HasBase reports that the run builds on a pre-trained model.
func (r *RunSpec) HasBase() bool { return r.Direct == nil }
