package config

import "reflect"

// Direct makes a run train a classifier on the private images in place of a generator. The
// section finetune says how; there is no base, and no image is drawn.
type Direct struct {
	// Image is the [channels, height, width] of the classifier's input. It is public.
	Image []int `yaml:"image"`
	// Degrees is the largest random rotation of an augmented copy.
	Degrees float64 `yaml:"degrees"`
	// Scale is the largest relative change in the size of an augmented copy.
	Scale float64 `yaml:"scale"`
	// Shift is the largest random shift of an augmented copy, as a fraction of its side.
	Shift float64 `yaml:"shift"`
	// Mirror flips half of the augmented copies from left to right.
	Mirror bool `yaml:"mirror"`
}

// DefaultDirect is the section before its keys are read, if there is one.
func DefaultDirect() *Direct { return &Direct{Image: []int{1, 28, 28}} }

func (d Direct) check(c *checker) {
	c.shape("direct.image", d.Image)
	c.require("direct.degrees", d.Degrees >= 0 && d.Degrees <= 180, "must lie from 0 to 180, not %v", d.Degrees)
	c.decay("direct.scale", d.Scale)
	c.decay("direct.shift", d.Shift)
}

// checkDirect refuses what a run without a generator would pass over in silence.
func (r *RunSpec) checkDirect(c *checker) {
	r.Direct.check(c)
	usual := defaultRun()
	for _, k := range []struct {
		key         string
		said, usual any
	}{
		{"base", r.Base, usual.Base},
		{"image", r.Image, usual.Image},
		{"thumbnail", r.Thumbnail, usual.Thumbnail},
		{"mixture", r.Mixture, usual.Mixture},
		{"guide", r.Guide, usual.Guide},
		{"prototypes", r.Prototypes, usual.Prototypes},
		{"teacher", r.Teacher, usual.Teacher},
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

// HasBase reports that the run builds on a pre-trained model.
func (r *RunSpec) HasBase() bool { return r.Direct == nil }
