package config

import "slices"

// RunSpec is one run: private images in, synthetic images, a classifier's
// accuracy and a privacy statement out.
type RunSpec struct {
	// Name identifies the run in reports and job lists.
	Name string `yaml:"name"`
	// About says what the images are and what the run is for, in at most 500 characters. The page for an ethics board
	// quotes it and the next four keys, without noise.
	About string `yaml:"about,omitempty"`
	// Owner names the organisation that answers for the real images, in at most 100 characters.
	Owner string `yaml:"owner,omitempty"`
	// Contact says how to reach the owner, in at most 100 characters.
	Contact string `yaml:"contact,omitempty"`
	// Licence names the terms on which the real images are used and the results are handed out, in at most 200 characters.
	Licence string `yaml:"licence,omitempty"`
	// Withdrawal says how a person can withdraw their images, in at most 200 characters.
	Withdrawal string `yaml:"withdrawal,omitempty"`
	// Seed seeds the synthetic images and the classifier's training. It never affects the privacy noise or the Poisson
	// samples.
	Seed uint64 `yaml:"seed"`
	// Defaults is tuned in the configs of `dploda init`: the keys that are left out of mixture, guide, regions, adapter,
	// finetune, sample and evaluate then follow from the public values, and --dry-run prints them. Without this key,
	// and in a run with the section direct, they have the fixed defaults of this page.
	Defaults string `yaml:"defaults,omitempty"`
	Data     Data   `yaml:"data"`
	// DataShare is the probability that a unit is trained on. The choice depends only on Seed and the unit's images.
	DataShare float64 `yaml:"data_share"`
	// Base is the public model to fine-tune: builtin:NAME, hf:OWNER/NAME or a UNet2DModel folder.
	Base string `yaml:"base"`
	// Image is the [channels, height, width] of the synthetic images, if that is not the shape that the base was trained on.
	Image []int `yaml:"image,omitempty"`
	// Thumbnail is the [height, width] at which the mixture and the network work, if that is less than image's.
	// The guide then enlarges their images and adds the detail.
	Thumbnail  []int   `yaml:"thumbnail,omitempty"`
	Privacy    Privacy `yaml:"privacy"`
	Superseded `yaml:",inline"`
	Mixture    *Mixture `yaml:"mixture,omitempty"` // nil: diffusion starts from pure noise
	Guide      *Guide   `yaml:"guide,omitempty"`   // nil: images are not steered
	Regions    *Regions `yaml:"regions,omitempty"` // nil: images have no masks or boxes
	Direct     *Direct  `yaml:"direct,omitempty"`  // nil: the run makes images
	Score      *Score   `yaml:"score,omitempty"`   // nil: no such stage
	Sites      *Sites   `yaml:"sites,omitempty"`   // nil: the run is this site's alone
	Adapter    Adapter  `yaml:"adapter"`
	Finetune   Finetune `yaml:"finetune"`
	Sample     Sample   `yaml:"sample"`
	Evaluate   Evaluate `yaml:"evaluate"`
	Workers    Workers  `yaml:"workers"`
	// Labels counts only in a run with several labels.
	Labels *LabelStatistics `yaml:"labels,omitempty"`
	// CheckpointEvery is the number of steps between checkpoints.
	CheckpointEvery int `yaml:"checkpoint_every"`

	Overrides []Override `yaml:"-"` // the keys that the file does not decide
	// EncoderFolder is the encoder's folder on this machine, if the file names the encoder by a hub name or a hash.
	EncoderFolder string `yaml:"-"`

	file *document `yaml:"-"` // of a spec that needs tuning
}

// Privacy is the budget of the run.
type Privacy struct {
	// Domain is the registered data domain to which a run on private images is
	// charged.
	Domain string `yaml:"domain,omitempty"`
	// Epsilon is the ε that all phases of the run spend together.
	Epsilon float64 `yaml:"epsilon"`
	// Delta is the run's δ. It must be less than one over data.nominal_size.
	Delta float64 `yaml:"delta"`
	// Adjacency says which data sets ε compares: one unit more or less
	// (add-remove), or one unit exchanged (replace-one), which needs more noise.
	Adjacency string `yaml:"adjacency"`
}

// The values of privacy.adjacency.
const (
	AddRemove  = "add-remove"
	ReplaceOne = "replace-one"
)

// Adapter says what is trained on top of the base.
type Adapter struct {
	// Kind selects what is trained: LoDA or LoRA adapters, the base's own weights (full), or only the class embedding
	// (none).
	Kind string `yaml:"kind"`
	// Rank is the number of channels inside each adapter.
	Rank int `yaml:"rank"`
	// Alpha scales each adapter's output by Alpha / Rank.
	Alpha float64 `yaml:"alpha"`
	// Nonlinearity is the activation between the two layers of a LoDA adapter.
	Nonlinearity string `yaml:"nonlinearity"`
	// Targets lists the layers to adapt: conv, up, attention, time, all, or module names with * as a wildcard.
	Targets []string `yaml:"targets"`
	// StartClasses gives classes, by name, the number of the base's class from which each starts, such as {cat: 281}.
	StartClasses map[string]int `yaml:"start_classes"`
	// BaseClasses says that the base's classes are the run's, in their order: each embedding then
	// starts from the base's, not from its row for "no label".
	BaseClasses bool `yaml:"base_classes"`
	// Prompts gives classes of a text-to-image base their prompts, by the class's name. A class without one has its name
	// for its prompt. They are public: the share has them.
	Prompts map[string]string `yaml:"prompts"`
	// ClassMultiplier multiplies the class embedding's learning rate, and by its square root the
	// gradient before clipping. At 1 the embedding hardly learns.
	ClassMultiplier float64 `yaml:"class_multiplier"`
}

// Finetune configures DP-SGD.
type Finetune struct {
	// Batch is the expected number of images, or units, in the Poisson sample of a step.
	Batch int `yaml:"batch"`
	// Steps is the number of DP-SGD steps.
	Steps int `yaml:"steps"`
	// Copies is the number of noise and timestep draws whose gradients are averaged before clipping. A unit's draws are
	// spread over its images.
	Copies int `yaml:"copies"`
	// Clip is the L2 norm to which each example's gradient is clipped.
	Clip float64 `yaml:"clip"`
	// Optimizer selects the update rule. The choice dp-adam subtracts the noise's variance from Adam's second moment.
	Optimizer string `yaml:"optimizer"`
	// LearningRate is the learning rate of the first step.
	LearningRate float64 `yaml:"learning_rate"`
	// FinalLearningRate is the learning rate of the last step. The rate falls to it linearly. If you set only
	// finetune.learning_rate, this is a tenth of that, with tuned defaults or if the fixed default would be higher.
	FinalLearningRate float64 `yaml:"final_learning_rate"`
	// Beta1 is the decay of Adam's first moment.
	Beta1 float64 `yaml:"beta1"`
	// Beta2 is the decay of Adam's second moment.
	Beta2 float64 `yaml:"beta2"`
	// EMA is the decay of the moving average of the weights, which is used for sampling. With 0 the last weights are used.
	EMA float64 `yaml:"ema"`
	// TimeRange is the part [low, high] of the diffusion time that is trained, where 0 is a clean image and 1 is pure
	// noise.
	TimeRange []float64 `yaml:"time_range"`
	// TimePower raises the uniform draw of the diffusion time to this power. Above 1, low noise levels are trained more
	// often.
	TimePower float64 `yaml:"time_power"`
	// LabelDrop is the fraction of draws that are trained without their label, for classifier-free guidance.
	LabelDrop float64 `yaml:"label_drop"`

	// TrainingCurve releases a noisy mean loss and fraction of clipped gradients
	// with every step, at 0.1 % more noise each.
	TrainingCurve bool `yaml:"training_curve"`
	// LossBound is the value to which each example's loss is clamped in the training curve.
	LossBound    float64      `yaml:"loss_bound"`
	AdaptiveClip AdaptiveClip `yaml:"adaptive_clip"`
}

// AdaptiveClip moves the clipping norm, which begins at finetune.clip, to a quantile of
// the gradients' norms (Andrew, Thakkar, McMahan, Ramaswamy 2021).
type AdaptiveClip struct {
	// Quantile is the fraction of gradients that should stay unclipped. With 0 the clipping norm stays at finetune.clip.
	Quantile float64 `yaml:"quantile"`
	// LearningRate is the step size for the logarithm of the clipping norm.
	LearningRate float64 `yaml:"learning_rate"`
}

// Evaluate configures the classifiers that are trained on synthetic images.
type Evaluate struct {
	// Classifiers lists the networks to train on the synthetic images. The first gives the main accuracy and scores the
	// baselines. An empty list trains none. The tuned value is cnn-contrast for images with a side above 64 pixels, and else cnn.
	Classifiers []string `yaml:"classifiers"`
	// Epochs is the number of passes over the synthetic images.
	Epochs int `yaml:"epochs"`
	// Batch is the number of images in a training step of the classifier.
	Batch int `yaml:"batch"`
	// LearningRate is the learning rate of the cnn. It does not affect wrn-16-4.
	LearningRate float64 `yaml:"learning_rate"`
	// Replicas is the number of copies of the cnn that are trained on different batches and averaged every few steps, so that
	// as many workers can divide its training. The result depends on it, but not on the number of workers. Short
	// trainings use one copy.
	Replicas int `yaml:"replicas"`
	// Augment turns on random augmentation of the classifier's training images.
	Augment bool `yaml:"augment"`
	// AugmentSkip is the probability that an image is not augmented in an epoch. Augmentation blurs, so a classifier
	// needs unchanged images to learn textures.
	AugmentSkip float64 `yaml:"augment_skip"`
	// LabelSmoothing is the fraction of each training label that is spread evenly over the classes. A value of 1e-9 keeps the
	// gradients of easy images from becoming subnormal, which slows many processors down.
	LabelSmoothing float64 `yaml:"label_smoothing"`
	// HoldOut is the fraction of a classifier's training set that is kept for validation.
	HoldOut float64 `yaml:"hold_out"`
	// Choose selects the epoch with the best validation accuracy, or the last. Real test images never affect the choice.
	Choose string `yaml:"choose"`
	// Baselines trains further classifiers for comparison, if the images are declared public. They take longer than the
	// run's own classifier.
	Baselines bool `yaml:"baselines"`
	// Features names the public network in whose features the Fréchet distance is computed: a file from 'dploda features',
	// builtin:NAME, or a ResNet's folder or hf: name. Without it no distance is computed.
	Features string `yaml:"features,omitempty"`
}

// The values of evaluate.classifiers and of evaluate.choose.
const (
	ClassifierCNN         = "cnn"
	ClassifierContrastCNN = "cnn-contrast"
	ClassifierWRN         = "wrn-16-4"
	ChooseBest            = "best"
	ChooseLast            = "last"
)

// Workers says how the work is done; it does not change what comes out.
type Workers struct {
	// Count is the number of workers on this machine.
	Count int `yaml:"count"`
	// Min is the number of workers below which the run waits.
	Min int `yaml:"min"`
	// Processes runs each worker as a separate process.
	Processes bool `yaml:"processes"`
	// Threads is the number of threads of each worker. With 0, workers on one machine divide its cores, and a cluster's
	// workers use all of theirs.
	Threads int `yaml:"threads"`
	// Kinds lists the device types that may compute, as 'dploda status' shows them. By default all workers of a
	// cluster take part, whatever their type.
	Kinds []string `yaml:"kinds,omitempty"`
	// Speeds gives the relative speed of one worker for each entry of Kinds.
	Speeds []float64 `yaml:"speeds,omitempty"`
	// SingleKind keeps a cluster's job on the device type that it begins on, so that its bytes do not depend on the
	// workers. Workers of other types stay idle, and the job waits if no worker has its type.
	SingleKind bool `yaml:"single_kind,omitempty"`
	// MicroBatch is the number of examples that a device computes at once. With 0 the device chooses.
	MicroBatch int `yaml:"micro_batch"`
}

// Limits that keep a mistyped number from asking for absurd resources.
const (
	maxSteps   = 10_000_000
	maxImages  = 100_000_000
	maxClasses = 1 << 16
)

// defaultRun is a run before its file is read.
func defaultRun() RunSpec {
	return RunSpec{
		Name:      "run",
		Seed:      1,
		DataShare: 1,
		Base:      "builtin:demo",
		Privacy:   Privacy{Epsilon: 10, Delta: 1e-5, Adjacency: AddRemove},
		Adapter:   Adapter{Kind: "loda", Rank: 4, Alpha: 4, Nonlinearity: "silu", Targets: []string{"conv"}, ClassMultiplier: 1},
		Finetune: Finetune{
			Batch: 512, Steps: 200, Copies: 1, Clip: 1e-3, Optimizer: "adam",
			LearningRate: 0.03, FinalLearningRate: 0.003, Beta1: 0.9, Beta2: 0.99, EMA: 0.98,
			TimeRange: []float64{0, 1}, TimePower: 1, LabelDrop: 0.1,
			TrainingCurve: true, LossBound: 1, AdaptiveClip: AdaptiveClip{LearningRate: 0.2},
		},
		Sample:          Sample{Images: 3000, Sampler: "dpm++", Steps: 12},
		Evaluate:        Evaluate{Classifiers: []string{ClassifierCNN}, Epochs: 12, Batch: 64, LearningRate: 1e-3, Replicas: 1, Augment: true, HoldOut: 0.1, Choose: ChooseBest, Baselines: true},
		Workers:         Workers{Count: 1, Min: 1},
		CheckpointEvery: 25,
	}
}

func (r *RunSpec) fill() {
	r.Data.fill()
	words(&r.Defaults, &r.Privacy.Adjacency, &r.Adapter.Kind, &r.Adapter.Nonlinearity, &r.Finetune.Optimizer, &r.Sample.Sampler, &r.Evaluate.Choose)
	r.Superseded.fill()
	if r.Guide != nil && r.Guide.Encoder == "none" { // as the flag of init and a comparison's file have it
		r.Guide.Encoder = ""
	}
	if r.Direct != nil {
		words(&r.Direct.Kind)
		if r.NeedsTuning() { // the tuned values are a generator's
			r.Defaults = ""
		}
	}
	if r.NeedsTuning() {
		return
	}
	if r.Adapter.Kind == "none" {
		r.Adapter.Targets = nil // the class embedding alone is trained
	}
	if r.Adapter.Kind == "lora" {
		r.Adapter.Nonlinearity = "identity" // what makes it LoRA
	}
	if r.Score != nil && r.Score.Parallel && !r.hasModelToScore() {
		r.Score = nil // a script that turns the classifiers off cannot know whether init wrote a score
	}
	if s := &r.Sample; s.SteerAgain && (s.RefineNoise == 0 || !r.canRefine()) {
		s.RefineNoise, s.SteerAgain = 0, false // a script that removes init's guide or mixture need not know these keys
	}
}

// Validate reports the first impossible value. LoadRun calls it; call it again after changing a spec.
func (r *RunSpec) Validate() error {
	var c checker
	c.name("name", r.Name)
	r.checkNotice(&c)
	c.require("defaults", r.Defaults == "" || r.NeedsTuning(), "must be tuned or left out, not %q", r.Defaults)
	r.Data.check(&c)
	if !r.NeedsTuning() {
		r.checkAttributes(&c)
		r.checkRegions(&c)
	}
	c.require("data.kind", !r.Data.Drawn() || r.Data.DrawnForRuns(),
		"is %s, which is for pre-training; a run fine-tunes on images of its own or on drawn-private", r.Data.Kind)
	c.require("data.images", len(r.Data.Images) == 0 || r.Data.Kind != KindIdx, "is for pre-training; a run reads MNIST's file names in its folder")
	c.require("data.nominal_size", r.Data.NominalSize != 0, "must be given: the declared number of private %s", r.Data.counted())
	c.positive("data.nominal_size", r.Data.NominalSize, maxImages)
	c.require("base", r.Base != "", "must name a model folder or a shipped base such as builtin:demo")
	r.Privacy.check(&c, r.Data)
	if r.NeedsTuning() { // WithTuned checks the rest
		r.checkTuningInputs(&c)
		return c.err()
	}

	if r.Thumbnail != nil {
		r.checkThumbnail(&c)
	}
	if r.Guide != nil {
		r.checkGuide(&c)
	}
	if r.Labels != nil {
		r.checkLabelStatistics(&c)
	}
	if r.Mixture != nil {
		r.checkMixture(&c)
	}
	if r.Image != nil {
		c.shape("image", r.Image)
	}
	r.Adapter.check(&c)
	r.checkSites(&c)
	r.Finetune.check(&c, max(r.Data.NominalSize, r.Nominal()))
	r.checkParts(&c)
	if r.Direct != nil {
		r.checkDirect(&c)
	}
	r.checkSample(&c)
	r.Evaluate.check(&c)
	c.require("evaluate.features", r.Evaluate.Features == "" || r.Data.Public,
		"is for images declared public: a distance to private images is an exact function of them")
	r.Workers.check(&c)
	c.positive("checkpoint_every", r.CheckpointEvery, maxSteps)
	r.checkDomain(&c)
	return c.err()
}

func (r *RunSpec) checkDomain(c *checker) {
	if r.Data.Public {
		c.require("privacy.domain", r.Privacy.Domain == "", "is for private images; these are declared public (data.public)")
		return
	}
	c.require("privacy.domain", r.Privacy.Domain != "",
		"must be given for private images: the data domain to which the run is charged; register one with 'dploda domain register NAME --epsilon E --delta D'")
	c.name("privacy.domain", laterCohort.ReplaceAllString(r.Privacy.Domain, ""))
}

func (p Privacy) check(c *checker, d Data) {
	size := d.NominalSize
	c.require("privacy.epsilon", p.Epsilon > 0 && p.Epsilon <= 1000, "must be more than 0 and at most 1000, not %v", p.Epsilon)
	c.oneOf("privacy.adjacency", p.Adjacency, AddRemove, ReplaceOne)
	c.require("privacy.delta", p.Delta > 0 && p.Delta < 1, "must lie between 0 and 1, not %v", p.Delta)
	c.require("privacy.delta", size == 0 || p.Delta < 1/float64(size),
		"must be less than 1/data.nominal_size, not %v: a larger one allows one of the %d %s to be published", p.Delta, size, d.counted())
}

func (a Adapter) check(c *checker) {
	c.oneOf("adapter.kind", a.Kind, "loda", "lora", "full", "none")
	if a.Kind == "loda" || a.Kind == "lora" {
		c.within("adapter.rank", a.Rank, 1, 4096)
		c.require("adapter.alpha", a.Alpha > 0 && a.Alpha <= 1e6, "must be more than 0 and at most 1e6, not %v", a.Alpha)
		c.oneOf("adapter.nonlinearity", a.Nonlinearity, "silu", "identity", "relu")
	}
	c.require("adapter.targets", a.Kind == "none" || len(a.Targets) > 0, "must name what is trained: conv, attention, time, all or module names")
	c.require("adapter.class_multiplier", a.ClassMultiplier >= 1 && a.ClassMultiplier <= 1000, "must lie from 1 to 1000, not %v", a.ClassMultiplier)
}

func (f Finetune) check(c *checker, size int) {
	c.positive("finetune.batch", f.Batch, maxImages)
	c.require("finetune.batch", f.Batch <= size, "must be at most data.nominal_size (%d), not %d", size, f.Batch)
	c.positive("finetune.steps", f.Steps, maxSteps)
	c.within("finetune.copies", f.Copies, 1, 256)
	c.require("finetune.clip", f.Clip > 0 && f.Clip <= 1e6, "must be more than 0 and at most 1e6, not %v", f.Clip)
	c.oneOf("finetune.optimizer", f.Optimizer, "adam", "dp-adam", "sgd")
	c.rate("finetune.learning_rate", f.LearningRate)
	c.require("finetune.final_learning_rate", f.FinalLearningRate >= 0 && f.FinalLearningRate <= f.LearningRate,
		"must lie from 0 to finetune.learning_rate (%v), not %v", f.LearningRate, f.FinalLearningRate)
	c.decay("finetune.beta1", f.Beta1)
	c.decay("finetune.beta2", f.Beta2)
	c.decay("finetune.ema", f.EMA)
	checkTimeRange(c, "finetune.time_range", f.TimeRange)
	c.timePower("finetune.time_power", f.TimePower)
	c.decay("finetune.label_drop", f.LabelDrop)
	c.require("finetune.loss_bound", f.LossBound >= 1e-6 && f.LossBound <= 1e6, "must lie from 1e-6 to 1e6, not %v", f.LossBound)
	c.decay("finetune.adaptive_clip.quantile", f.AdaptiveClip.Quantile)
	c.require("finetune.adaptive_clip.learning_rate", f.AdaptiveClip.LearningRate > 0 && f.AdaptiveClip.LearningRate <= 1,
		"must be more than 0 and at most 1, not %v", f.AdaptiveClip.LearningRate)
}

func (c *checker) shape(key string, image []int) {
	c.require(key, len(image) == 3 && (image[0] == 1 || image[0] == 3), "must be [CHANNELS, HEIGHT, WIDTH] with 1 or 3 channels, not %v", image)
}

func (c *checker) timePower(key string, p float64) {
	c.require(key, p >= 0.25 && p <= 4, "must lie from 0.25 to 4, not %v", p)
}

func checkTimeRange(c *checker, key string, r []float64) {
	c.require(key, len(r) == 2 && r[0] >= 0 && r[0] < r[1] && r[1] <= 1, "must be two numbers from 0 to 1 in ascending order, not %v", r)
}

func (e Evaluate) check(c *checker) {
	for i, name := range e.Classifiers {
		c.oneOf("evaluate.classifiers", name, ClassifierCNN, ClassifierContrastCNN, ClassifierWRN)
		c.require("evaluate.classifiers", !slices.Contains(e.Classifiers[:i], name), "names %s twice", name)
	}
	c.require("evaluate.hold_out", e.HoldOut >= 0 && e.HoldOut <= 0.5, "must lie from 0 to 0.5, not %v", e.HoldOut)
	c.oneOf("evaluate.choose", e.Choose, ChooseBest, ChooseLast)
	c.require("evaluate.hold_out", e.Choose == ChooseLast || e.HoldOut > 0,
		"is 0: no image is kept apart to choose the best epoch by; give a fraction, or evaluate.choose: last")
	c.within("evaluate.epochs", e.Epochs, 1, 10_000)
	c.within("evaluate.replicas", e.Replicas, 1, 64)
	c.decay("evaluate.augment_skip", e.AugmentSkip)
	c.decay("evaluate.label_smoothing", e.LabelSmoothing)
	c.positive("evaluate.batch", e.Batch, maxImages)
	c.rate("evaluate.learning_rate", e.LearningRate)
}

func (w Workers) check(c *checker) {
	c.within("workers.count", w.Count, 1, 1024)
	c.require("workers.min", w.Min >= 1 && w.Min <= w.Count, "must lie from 1 to workers.count (%d), not %d", w.Count, w.Min)
	c.within("workers.threads", w.Threads, 0, 1024)
	c.within("workers.micro_batch", w.MicroBatch, 0, 16)
	for i, kind := range w.Kinds {
		c.name("workers.kinds", kind)
		c.require("workers.kinds", !slices.Contains(w.Kinds[:i], kind), "names %s twice", kind)
	}
	c.require("workers.kinds", len(w.Kinds) <= 4, "can be 4 at most, not %d", len(w.Kinds))
	several := len(w.Kinds) > 1
	c.require("workers.single_kind", !several || !w.SingleKind, "cannot hold with %d workers.kinds", len(w.Kinds))
	c.require("workers.speeds", several || len(w.Speeds) == 0, "is for several workers.kinds")
	c.require("workers.speeds", !several || len(w.Speeds) == len(w.Kinds),
		"must say how fast one worker of each of the %d workers.kinds is, for example [50, 1] for one fifty times as fast as the other", len(w.Kinds))
	for _, speed := range w.Speeds {
		c.require("workers.speeds", speed >= 1e-6 && speed <= 1e6, "must lie from 1e-6 to 1e6, not %v", speed)
	}
}
