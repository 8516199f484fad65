package config

// PretrainSpec is the training of a base model on public images.
type PretrainSpec struct {
	// Name is the name of the new base.
	Name string `yaml:"name"`
	// Seed seeds the initial weights and all random draws.
	Seed uint64 `yaml:"seed"`
	Data Data   `yaml:"data"`
	// Start names a base from whose weights the training begins. Without it the initial weights are random.
	Start string `yaml:"start,omitempty"`
	// Classes selects the label that the network gets: an image's class in the data (own, the default), its group in
	// BroadClasses (broad), or no label (none).
	Classes string `yaml:"classes,omitempty"`
	// BroadClasses groups the data's class names into lists, each of which becomes one class.
	BroadClasses [][]string   `yaml:"broad_classes,omitempty"`
	UNet         UNet         `yaml:"unet"`
	Codec        Codec        `yaml:"codec"`
	Autoencoder  *Autoencoder `yaml:"autoencoder,omitempty"` // nil: the network works on what its start does, else on pixels
	// PrototypeChannel gives the network an extra input image, of as many channels: the
	// mean of other drawings of the class.
	PrototypeChannel bool `yaml:"prototype_channel"`
	// Prediction selects the quantity that the network learns to predict.
	Prediction string `yaml:"prediction"`
	// Schedule selects the noise schedule of the diffusion.
	Schedule string `yaml:"schedule"`
	Train    Train  `yaml:"train"`
	// Grids is the number of sample grids that are saved at even intervals, the last at the end of the training.
	Grids int `yaml:"grids"`
	// Knowledge is only in stored configs.
	Knowledge *Knowledge `yaml:"knowledge,omitempty"`

	Overrides []Override `yaml:"-"` // the keys that the file does not decide
}

// Knowledge is superseded: a stored config may have it, and a new pre-training refuses it (docs/compatibility.md).
type Knowledge struct {
	// Encoder names the feature network that is stored with the base: a ResNet's folder or hf: name, builtin:edges, or a
	// file from 'dploda features'. Without it the base has none.
	Encoder string `yaml:"encoder"`
	// Side is the side, in pixels, to which images are scaled for the encoder. With 0 it is 96 for a ResNet and 28 for
	// edges.
	Side int `yaml:"side"`
	// Stages is the number of a ResNet's four stages to keep. With 0 all are kept.
	Stages int `yaml:"stages"`
	// Images is the number of public images that are stored with the base, equally many of each class. Runs may hand some
	// of them out.
	Images int `yaml:"images"`
	// Source says where the public images come from. Runs that hand them out quote it.
	Source string `yaml:"source"`
	// Licence names the licence under which the public images may be passed on.
	Licence string `yaml:"licence"`
}

// The values of classes.
const (
	ClassesOwn   = "own"
	ClassesBroad = "broad"
	ClassesNone  = "none"
)

// UNet holds the keys of UNet2DModel's config.json that a config chooses;
// channels in and out follow from data and codec. Its JSON is that file's.
type UNet struct {
	// SampleSize is the size of the network's input, in pixels.
	SampleSize Size `yaml:"sample_size" json:"sample_size"`
	// BlockOutChannels lists the number of channels at each level.
	BlockOutChannels []int `yaml:"block_out_channels" json:"block_out_channels"`
	// LayersPerBlock is the number of residual blocks at each level.
	LayersPerBlock int `yaml:"layers_per_block" json:"layers_per_block"`
	// DownBlockTypes lists DownBlock2D or AttnDownBlock2D for each level.
	DownBlockTypes []string `yaml:"down_block_types" json:"down_block_types"`
	// UpBlockTypes lists UpBlock2D or AttnUpBlock2D for each level.
	UpBlockTypes []string `yaml:"up_block_types" json:"up_block_types"`
	// NormNumGroups is the number of groups in each group normalisation.
	NormNumGroups int `yaml:"norm_num_groups" json:"norm_num_groups"`
	// NormEps is added to the variance in each group normalisation.
	NormEps float64 `yaml:"norm_eps" json:"norm_eps"`
	// AttentionHeadDim is the number of channels of an attention head.
	AttentionHeadDim int `yaml:"attention_head_dim" json:"attention_head_dim"`
	// AddAttention adds an attention layer to the middle block.
	AddAttention bool `yaml:"add_attention" json:"add_attention"`
	// DownsamplePadding is the padding of the strided convolutions.
	DownsamplePadding int `yaml:"downsample_padding" json:"downsample_padding"`
	// FlipSinToCos puts the cosines before the sines in the time embedding.
	FlipSinToCos bool `yaml:"flip_sin_to_cos" json:"flip_sin_to_cos"`
	// FreqShift shifts the frequencies of the time embedding, as in diffusers.
	FreqShift int `yaml:"freq_shift" json:"freq_shift"`
}

// Codec turns images into the network's input.
type Codec struct {
	// Unshuffle is the side of the pixel blocks that are moved into channels. With 1 images stay as they are.
	Unshuffle int `yaml:"unshuffle"`
}

// Train configures pre-training.
type Train struct {
	// Images is the total number of images to train on, repetitions included.
	Images int `yaml:"images"`
	// Batch is the number of images in a step.
	Batch int `yaml:"batch"`
	// LearningRate is the peak learning rate. It falls to 0 along a half cosine.
	LearningRate float64 `yaml:"learning_rate"`
	// WeightDecay is the decoupled weight decay, as in AdamW.
	WeightDecay float64 `yaml:"weight_decay"`
	// EMA is the decay of the moving average of the weights, which becomes the base.
	EMA float64 `yaml:"ema"`
	// Warmup is the number of steps in which the learning rate rises to its peak.
	Warmup       int `yaml:"warmup"`
	ConditionMix Mix `yaml:"condition_mix"`
	// Optimizer is adamw or muon, which orthogonalises the updates of the hidden layers' weights.
	Optimizer string `yaml:"optimizer"`
	// ZeroInit starts the class embedding and the last layer of every residual branch at zero, not
	// as PyTorch does.
	ZeroInit bool `yaml:"zero_init"`
	// TimePower draws the diffusion time as a uniform number to this power: above 1, low noise is
	// trained more.
	TimePower float64 `yaml:"time_power"`
	// PrototypeClusters above 1 makes an image's prototype the mean of similar images, as if its class had up to
	// this number of clusters. Otherwise it is the mean of any images of the class.
	PrototypeClusters int `yaml:"prototype_clusters,omitempty"`
	// Handwriting draws each image anew; nil: images are trained on as they are.
	Handwriting *Handwriting `yaml:"handwriting,omitempty"`
}

// Handwriting makes characters of one hand look like those of many
// (augment.Handwriting): each image is drawn anew a few times before the
// training begins, so that prototypes are means of such drawings too.
type Handwriting struct {
	// Copies is the number of variants that are drawn of each image.
	Copies int `yaml:"copies"`
	// InkBox is the longer side of the ink's bounding box, as a fraction of the image's side.
	InkBox float64 `yaml:"ink_box"`
	// Degrees is the largest random rotation.
	Degrees float64 `yaml:"degrees"`
	// Shear is the largest random horizontal shift for each pixel of height.
	Shear float64 `yaml:"shear"`
	// Scale is the largest relative change in the length of each axis.
	Scale float64 `yaml:"scale"`
	// Shift is the largest random shift, as a fraction of the image's side.
	Shift float64 `yaml:"shift"`
	// Stroke is the largest number of pixels by which strokes grow on each side.
	Stroke float64 `yaml:"stroke"`
	// Ink multiplies each pixel's intensity at the end, up to full intensity.
	Ink float64 `yaml:"ink"`
}

// Mix is how often an image is trained under which condition; the fractions sum
// to 1.
type Mix struct {
	// None is the fraction of images that are trained without a condition.
	None float64 `yaml:"none"`
	// Class is the fraction of images that are trained with their class alone.
	Class float64 `yaml:"class"`
	// Both is the fraction of images that are trained with their class and a prototype.
	Both float64 `yaml:"both"`
	// Prototype is the fraction of images that are trained with a prototype alone.
	Prototype float64 `yaml:"prototype"`
}

// defaultPretrain is a pre-training before its file is read.
func defaultPretrain() PretrainSpec {
	return PretrainSpec{
		Name: "base",
		Seed: 1,
		UNet: UNet{
			LayersPerBlock: 1, NormNumGroups: 8, NormEps: 1e-5, AttentionHeadDim: 8,
			AddAttention: true, DownsamplePadding: 1, FlipSinToCos: true,
		},
		Codec:      Codec{Unshuffle: 1},
		Prediction: "v",
		Schedule:   "cosine",
		Grids:      5,
		Train: Train{
			Images: 300_000, Batch: 128, LearningRate: 1.5e-3, WeightDecay: 0.01, EMA: 0.999, Warmup: 200,
			Optimizer: "adamw", TimePower: 1,
		},
	}
}

// fill derives what depends on other values.
func (p *PretrainSpec) fill() {
	p.Data.fill()
	words(&p.Classes, &p.Prediction, &p.Schedule, &p.Train.Optimizer)
	if p.Classes == ClassesOwn {
		p.Classes = "" // one spelling of the default
	}
	if p.Train.ConditionMix == (Mix{}) {
		p.Train.ConditionMix = p.defaultMix()
	}
}

func (p *PretrainSpec) defaultMix() Mix {
	switch {
	case p.Classes == ClassesNone && p.PrototypeChannel:
		return Mix{None: 0.15, Prototype: 0.85}
	case p.Classes == ClassesNone:
		return Mix{None: 1}
	case p.PrototypeChannel:
		return Mix{None: 0.15, Class: 0.25, Both: 0.25, Prototype: 0.35}
	}
	return Mix{None: 0.15, Class: 0.85}
}

// Validate reports the first impossible value. LoadPretrain calls it; call it again after changing a spec.
func (p *PretrainSpec) Validate() error {
	var c checker
	c.name("name", p.Name)
	p.Data.check(&c)
	c.require("data.attributes", len(p.Data.Attributes) == 0, "is for runs: pre-training takes one label for each image")
	c.require("data.annotations", p.Data.Annotations == nil, "is for runs: pre-training draws no masks or boxes")
	c.require("data.units", !p.Data.Grouped(), "is for runs on private images; nothing is protected in pre-training")
	c.require("data.public", p.Data.Public, "must be true: a base is trained without privacy, on public images only")
	if p.Classes != "" {
		c.oneOf("classes", p.Classes, ClassesOwn, ClassesBroad, ClassesNone)
	}
	broad := len(p.BroadClasses) > 0
	c.require("classes", broad || p.Classes != ClassesBroad, "is broad, so broad_classes must list the names of the classes that belong together")
	c.require("broad_classes", !broad || p.Classes == ClassesBroad, "is for classes: broad")
	p.UNet.check(&c)
	c.within("codec.unshuffle", p.Codec.Unshuffle, 1, 16)
	c.oneOf("prediction", p.Prediction, "v", "epsilon")
	c.oneOf("schedule", p.Schedule, "cosine", "linear", "scaled_linear")
	p.Train.check(&c, p.PrototypeChannel)
	m := p.Train.ConditionMix
	c.require("train.condition_mix", p.Classes != ClassesNone || m.Class == 0 && m.Both == 0, "asks for classes, but classes is none")
	c.within("grids", p.Grids, 0, 1000)
	if p.Autoencoder != nil {
		c.require("autoencoder", p.Start == "", "is for a network that begins anew: one with a start works on what that does, pixels or its autoencoder's latents")
		p.Autoencoder.check(&c)
	}

	return c.err()
}

func (u UNet) check(c *checker) {
	levels := len(u.BlockOutChannels)
	c.within("unet.sample_size", u.SampleSize[0], 1, 8192)
	c.within("unet.sample_size", u.SampleSize[1], 1, 8192)
	c.require("unet.block_out_channels", levels >= 1 && levels <= 12, "must hold the channels of 1 to 12 levels, not of %d", levels)
	for _, n := range u.BlockOutChannels {
		c.require("unet.block_out_channels", n >= 2 && n <= 1<<14, "must hold 2 to 16384 channels, not %d", n)
	}
	c.within("unet.layers_per_block", u.LayersPerBlock, 1, 64)
	for _, l := range []struct {
		key         string
		types       []string
		plain, attn string
	}{
		{"unet.down_block_types", u.DownBlockTypes, "DownBlock2D", "AttnDownBlock2D"},
		{"unet.up_block_types", u.UpBlockTypes, "UpBlock2D", "AttnUpBlock2D"},
	} {
		c.require(l.key, len(l.types) == levels, "has %d entries and unet.block_out_channels %d; they must agree", len(l.types), levels)
		for _, t := range l.types {
			c.oneOf(l.key, t, l.plain, l.attn)
		}
	}
	c.positive("unet.norm_num_groups", u.NormNumGroups, 1<<14)
	c.require("unet.norm_eps", u.NormEps > 0 && u.NormEps < 1, "must lie between 0 and 1, not %v", u.NormEps)
	c.positive("unet.attention_head_dim", u.AttentionHeadDim, 1<<14)
	c.within("unet.downsample_padding", u.DownsamplePadding, 0, 1)
	c.within("unet.freq_shift", u.FreqShift, 0, 1)
}

func (h Handwriting) check(c *checker) {
	c.within("train.handwriting.copies", h.Copies, 1, 100)
	for _, r := range []struct {
		key        string
		value, max float64
	}{
		{"ink_box", h.InkBox, 1}, {"degrees", h.Degrees, 180}, {"shear", h.Shear, 2},
		{"scale", h.Scale, 0.9}, {"shift", h.Shift, 0.9}, {"stroke", h.Stroke, 3}, {"ink", h.Ink, 10},
	} {
		c.require("train.handwriting."+r.key, r.value >= 0 && r.value <= r.max, "must lie from 0 to %v, not %v", r.max, r.value)
	}
	c.require("train.handwriting.ink", h.Ink >= 1, "must be at least 1, not %v", h.Ink)
	c.require("train.handwriting.ink_box", h.InkBox >= 0.1, "must be at least 0.1 of the image's side, not %v", h.InkBox)
}

func (t Train) check(c *checker, prototypes bool) {
	c.positive("train.images", t.Images, 100*maxImages)
	c.positive("train.batch", t.Batch, 1<<20)
	c.rate("train.learning_rate", t.LearningRate)
	c.require("train.weight_decay", t.WeightDecay >= 0 && t.WeightDecay <= 10, "must lie from 0 to 10, not %v", t.WeightDecay)
	c.decay("train.ema", t.EMA)
	c.oneOf("train.optimizer", t.Optimizer, "adamw", "muon")
	c.timePower("train.time_power", t.TimePower)
	c.within("train.prototype_clusters", t.PrototypeClusters, 0, 64)
	c.require("train.prototype_clusters", prototypes || t.PrototypeClusters == 0, "is for a base with prototype_channel: true")
	steps := max(1, t.Images/max(1, t.Batch))
	c.require("train.warmup", t.Warmup >= 0 && t.Warmup < steps, "must be 0 to %d, less than the %d steps that train.images and train.batch make, not %d", steps-1, steps, t.Warmup)
	if h := t.Handwriting; h != nil {
		h.check(c)
	}
	m := t.ConditionMix
	sum := m.None + m.Class + m.Both + m.Prototype
	least := min(m.None, m.Class, m.Both, m.Prototype)
	c.require("train.condition_mix", least >= 0 && sum > 0.999 && sum < 1.001, "must hold fractions that sum to 1, not to %.4g", sum)
	c.require("train.condition_mix", prototypes || m.Both == 0 && m.Prototype == 0, "asks for prototypes, but prototype_channel is false")
}
