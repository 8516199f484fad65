package config

import (
	"slices"
	"strings"
)

// CompareSpec is a grid of runs on the same images: one for each method, ε, share and seed. A generator's keys that it
// leaves out get the values that init would choose. With a Sweep, the runs are those of a run's file instead.
type CompareSpec struct {
	// Name identifies the comparison in tables and plots.
	Name string `yaml:"name"`
	Data Data   `yaml:"data"`
	// Base is the public model that every generator fine-tunes.
	Base string `yaml:"base"`
	// Encoder is the guide's encoder in the method default: a folder, a name on the hub, or none. Left out, it is the one that init takes.
	Encoder string         `yaml:"encoder"`
	Privacy ComparePrivacy `yaml:"privacy"`
	// Methods lists the methods to compare: default, which is the generator that `dploda init` writes; direct; or one of loda,
	// lora and full. These three may be followed by +mixture.
	Methods []string `yaml:"methods"`
	// Epsilons lists the values of ε to compare. Each is the whole budget of one run.
	Epsilons []float64 `yaml:"epsilons"`
	// Shares lists the fractions of the data to train on. Each is the data_share of one run.
	Shares []float64 `yaml:"shares"`
	// Seeds is the number of runs for each setting.
	Seeds int `yaml:"seeds"`
	// Tune lists factors for the default learning rate. Each method tries all of them at each ε and fraction, and keeps the
	// one that does best on held-out units. An empty list keeps the default rate.
	Tune     []float64 `yaml:"tune"`
	Training Training  `yaml:"training"`
	Direct   Direct    `yaml:"direct"`
	Score    Score     `yaml:"score"` // of trials, and of all runs on private images
	Sample   Sample    `yaml:"sample"`
	Evaluate Evaluate  `yaml:"evaluate"`
	Workers  Workers   `yaml:"workers"`

	Overrides []Override `yaml:"-"` // the keys that the file does not decide
	Sweep     *Sweep     `yaml:"-"`

	file *document `yaml:"-"`
}

// ComparePrivacy holds the privacy settings that all runs of a comparison share.
type ComparePrivacy struct {
	// Domain is the data domain to which every run is charged.
	Domain string `yaml:"domain,omitempty"`
	// Delta is the δ of each run.
	Delta float64 `yaml:"delta"`
	// Adjacency says which data sets ε compares: those with one unit more or less (add-remove), or with one unit exchanged
	// (replace-one).
	Adjacency string `yaml:"adjacency"`
}

// Training is how much every run of a comparison computes. For loda, lora and full, a key that is left out has its tuned value.
type Training struct {
	// Batch is the expected batch size. A run lowers it to at most a third of its units.
	Batch int `yaml:"batch"`
	// Steps is the number of DP-SGD steps for methods that generate images.
	Steps int `yaml:"steps"`
	// FullSteps is the number of steps for full fine-tuning, whose steps are slower. With 0 it equals Steps.
	FullSteps int `yaml:"full_steps"`
	// DirectSteps is the number of steps for the direct classifier, whose steps take a fortieth of the time.
	DirectSteps int `yaml:"direct_steps"`
	// Copies sets finetune.copies in each run.
	Copies int `yaml:"copies"`
	// Rank sets adapter.rank in each run.
	Rank int `yaml:"rank"`
	// TimeRange sets finetune.time_range in each run.
	TimeRange []float64 `yaml:"time_range"`
	// TimePower sets finetune.time_power for each generator.
	TimePower float64 `yaml:"time_power"`
	// LabelDrop sets finetune.label_drop for each generator.
	LabelDrop float64 `yaml:"label_drop"`
	// Beta1 sets finetune.beta1 for each generator.
	Beta1 float64 `yaml:"beta1"`

	// ClassRate is the class embedding's learning rate, such as 0.32. Each generator's
	// adapter.class_multiplier is this over the method's own rate, and at least 1.
	ClassRate float64 `yaml:"class_rate"`
}

// Method is a way to train a classifier under differential privacy.
type Method struct {
	Kind       string // MethodDirect, MethodDefault, or an adapter.kind
	Mixture    bool
	Superseded bool // only a stored comparison may name it
}

// MethodDirect trains a classifier on the images themselves.
const MethodDirect = "direct"

// MethodDefault is the generator that init writes. It takes nothing from the section training.
const MethodDefault = "default"

// ParseMethod reads default or direct; or loda, lora or full, which +mixture may follow.
func ParseMethod(name string) (m Method, ok bool) {
	rest := trimSuperseded(name)
	m.Superseded = rest != name
	m.Kind, m.Mixture = strings.CutSuffix(rest, "+mixture")
	return m, name == MethodDefault || name == MethodDirect || slices.Contains([]string{"loda", "lora", "full"}, m.Kind)
}

// mostCells bounds a comparison: each of its settings takes a second to calibrate.
const mostCells = 5000

// LoadCompare reads a comparison's file, with the process's environment.
func LoadCompare(path string) (*CompareSpec, error) {
	return load(path, ParseCompare, func(c *CompareSpec) *Data { return &c.Data })
}

// ParseCompare is to LoadCompare what ParseRun is to LoadRun.
func ParseCompare(name string, content []byte, env Lookup) (*CompareSpec, error) {
	spec := defaultCompare()
	return parse(name, content, env, &spec)
}

func defaultCompare() CompareSpec {
	r := defaultRun()
	r.Evaluate.Baselines = false
	return CompareSpec{
		Name: "comparison", Base: r.Base, Privacy: ComparePrivacy{Delta: r.Privacy.Delta, Adjacency: r.Privacy.Adjacency},
		Methods: []string{MethodDirect, "loda", "lora", "full"}, Epsilons: []float64{1, 10}, Shares: []float64{1}, Seeds: 3,
		Training: Training{
			Batch: 512, Steps: 200, DirectSteps: 1000, Copies: 1, Rank: r.Adapter.Rank,
			TimeRange: r.Finetune.TimeRange, TimePower: r.Finetune.TimePower, LabelDrop: r.Finetune.LabelDrop, Beta1: r.Finetune.Beta1,
		},
		Direct: *DefaultDirect(), Score: *DefaultScore(), Sample: r.Sample, Evaluate: r.Evaluate, Workers: r.Workers,
	}
}

func (s *CompareSpec) fill() {
	s.Data.fill()
	words(&s.Privacy.Adjacency, &s.Sample.Sampler, &s.Evaluate.Choose, &s.Direct.Kind)
	for i := range s.Methods {
		words(&s.Methods[i])
	}
}

// Run returns the settings that all of a method's runs share: those in the comparison's file, and defaults for the
// rest.
func (s *CompareSpec) Run(m Method) *RunSpec {
	r, t := defaultRun(), s.Training
	r.Data, r.Workers = s.Data, s.Workers
	r.Privacy.Domain, r.Privacy.Delta, r.Privacy.Adjacency = s.Privacy.Domain, s.Privacy.Delta, s.Privacy.Adjacency
	r.Finetune.Copies = t.Copies
	if m.Kind == MethodDirect {
		direct := s.Direct
		r.Direct, r.Finetune.Steps = &direct, t.DirectSteps
		return &r
	}
	r.Base, r.Sample, r.Evaluate = s.Base, s.Sample, s.Evaluate
	if m.Kind == MethodDefault {
		r.fill()
		return &r
	}
	r.Adapter.Kind, r.Adapter.Rank, r.Adapter.Alpha = m.Kind, t.Rank, float64(t.Rank)
	r.Finetune.Steps, r.Finetune.TimeRange = t.Steps, t.TimeRange
	if m.Kind == "full" && t.FullSteps > 0 {
		r.Finetune.Steps = t.FullSteps
	}
	r.Finetune.TimePower, r.Finetune.LabelDrop, r.Finetune.Beta1 = t.TimePower, t.LabelDrop, t.Beta1
	r.fill()
	return &r
}

// runKeys are the keys of a run that follow from one of the section training.
var runKeys = map[string][]string{
	"batch": {"finetune.batch"}, "steps": {"finetune.steps", "finetune.ema"}, "copies": {"finetune.copies"},
	"rank": {"adapter.rank", "adapter.alpha", "adapter.targets"}, "class_rate": {"adapter.class_multiplier"},
	"time_range": {"finetune.time_range"}, "time_power": {"finetune.time_power"}, "label_drop": {"finetune.label_drop"}, "beta1": {"finetune.beta1"},
}

// LeaveOpen gives a method's run tuned defaults, for the keys that the comparison's file does not decide.
func (s *CompareSpec) LeaveOpen(r *RunSpec, m Method) {
	r.Defaults, r.file = DefaultsTuned, &document{name: s.file.name, lines: s.file.lines, keys: map[string]place{}}
	decide := func(own string, keys ...string) {
		for _, key := range keys {
			if s.file.decides(own, s.Overrides) {
				r.file.keys[key] = s.file.keys[own]
			}
		}
	}
	for _, k := range r.TunedKeys() {
		if m.Kind != MethodDefault || k.Path == "sample.images" || strings.HasPrefix(k.Path, "evaluate.") {
			decide(k.Path, k.Path)
		}
	}
	if m.Kind == MethodDefault {
		return
	}
	r.file.keys["adapter.kind"] = s.file.keys["methods"]
	for own, keys := range runKeys {
		decide("training."+own, keys...)
	}
	if m.Kind == "full" && s.Training.FullSteps > 0 {
		decide("training.full_steps", runKeys["steps"]...)
	}
}

func (s *CompareSpec) keepFile(file *document) { s.file = file }

// File is the path that the comparison was read from.
func (s *CompareSpec) File() string {
	if s.Sweep != nil {
		return s.Sweep.path
	}
	return s.file.name
}

// Validate reports the first impossible value. It is no error if one method cannot work at one setting: that row of the
// results says so.
func (s *CompareSpec) Validate() error {
	var c checker
	c.name("name", s.Name)
	for _, name := range s.Methods {
		_, ok := ParseMethod(name)
		c.require("methods", ok, "holds %q; a method is default, direct, or loda, lora or full, followed if you like by +mixture", name)
	}
	checkAxis(&c, "methods", s.Methods)
	checkNumbers(&c, "epsilons", s.Epsilons, 1000)
	checkNumbers(&c, "shares", s.Shares, 1)
	if len(s.Tune) > 0 {
		checkNumbers(&c, "tune", s.Tune, 1000)
	}
	c.within("seeds", s.Seeds, 1, 100)
	cells := float64(len(s.Methods)) * float64(len(s.Epsilons)) * float64(len(s.Shares)) * float64(s.Seeds+len(s.Tune))
	c.require("seeds", cells <= mostCells, "with methods, epsilons, shares and tune makes %.0f runs; a comparison has %d at most", cells, mostCells)
	s.Training.check(&c)
	s.Direct.check(&c)
	c.require("direct.kind", !s.Direct.OnFeatures(), "must be cnn in a comparison: the other kinds are for single runs")
	s.Score.check(&c)
	c.require("score.test_images", !s.Score.TestImages, "is for single runs: a comparison holds units out by score.held_out")
	c.require("score", !s.Data.Public || len(s.Tune) > 0 || s.Score == *DefaultScore(), "is for private images and for tune: images declared public are tested exactly")
	c.require("evaluate.classifiers", len(s.Evaluate.Classifiers) > 0, "must name a classifier: methods are compared by its accuracy")
	if err := c.err(); err != nil {
		return err
	}
	some := s.Run(Method{Kind: "loda"}) // the other sections have a run's keys
	some.Finetune.Batch = 1
	return some.Validate()
}

func (t Training) check(c *checker) {
	c.positive("training.batch", t.Batch, maxImages)
	c.positive("training.steps", t.Steps, maxSteps)
	c.within("training.full_steps", t.FullSteps, 0, maxSteps)
	c.positive("training.direct_steps", t.DirectSteps, maxSteps)
	c.within("training.copies", t.Copies, 1, 256)
	c.within("training.rank", t.Rank, 1, 4096)
	checkTimeRange(c, "training.time_range", t.TimeRange)
	c.timePower("training.time_power", t.TimePower)
	c.decay("training.label_drop", t.LabelDrop)
	c.decay("training.beta1", t.Beta1)
	c.decay("training.class_rate", t.ClassRate)
}

func checkAxis[T comparable](c *checker, key string, values []T) {
	c.require(key, len(values) > 0, "must hold at least one value")
	seen := map[T]bool{}
	for _, v := range values {
		c.require(key, !seen[v], "holds %v twice", v)
		seen[v] = true
	}
}

func checkNumbers(c *checker, key string, values []float64, most float64) {
	checkAxis(c, key, values)
	for _, v := range values {
		c.require(key, v > 0 && v <= most, "must each be more than 0 and at most %v, not %v", most, v)
	}
}
