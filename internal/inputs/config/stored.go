package config

import "strings"

// This file has all that the package knows of earlier releases. A stored config must still parse and keep its
// hash, so these declarations cannot lie in internal/method/stored, which imports this package.

// The keys that every canonical text has, by section and in order (see textOf): those of the first release.
// These lists never change, or stored configs would get other hashes.
var (
	FrozenRunKeys = map[string]string{
		"":                       "name seed data base privacy prototypes adapter finetune sample evaluate workers checkpoint_every",
		"data":                   frozenDataKeys,
		"data.transform":         frozenTransformKeys,
		"privacy":                "domain epsilon delta adjacency",
		"prototypes":             "clusters rounds noise_multiplier size",
		"adapter":                "kind rank alpha nonlinearity targets",
		"finetune":               "batch steps copies clip optimizer learning_rate final_learning_rate beta1 beta2 ema time_range label_drop training_curve loss_bound adaptive_clip",
		"finetune.adaptive_clip": "quantile learning_rate",
		"sample":                 "images sampler steps guidance eta",
		"evaluate":               "classifiers epochs batch learning_rate augment hold_out choose features",
		"workers":                "count min processes threads kinds speeds micro_batch",
	}
	FrozenPretrainKeys = map[string]string{
		"":                    "name seed data start classes broad_classes unet codec prototype_channel prediction schedule train grids",
		"data":                frozenDataKeys,
		"data.transform":      frozenTransformKeys,
		"unet":                "sample_size block_out_channels layers_per_block down_block_types up_block_types norm_num_groups norm_eps attention_head_dim add_attention downsample_padding flip_sin_to_cos freq_shift",
		"codec":               "unshuffle",
		"train":               "images batch learning_rate weight_decay ema warmup condition_mix prototype_clusters handwriting",
		"train.condition_mix": "none class both prototype",
		"train.handwriting":   "copies ink_box degrees shear scale shift stroke ink",
	}
)

const (
	frozenDataKeys      = "kind public folder images labels class_names transform corrupt train_images test_images classes seed units nominal_size"
	frozenTransformKeys = "channels resize crop pad"
)

// Superseded are the sections of methods that can no longer be trained. stored.RefuseRun refuses them in a new run.
type Superseded struct {
	Prototypes *Prototypes `yaml:"prototypes,omitempty"`
	Teacher    *Teacher    `yaml:"teacher,omitempty"`
	Distill    *Distill    `yaml:"distill,omitempty"`
}

// supersededKeys are the keys of Superseded.
var supersededKeys = []string{"prototypes", "teacher", "distill"}

// supersededDefaults are the values of the keys that a section of Superseded leaves out.
func supersededDefaults() []any {
	return []any{
		&Prototypes{Clusters: 5, Rounds: 3, NoiseMultiplier: 20, Size: 14},
		&Teacher{Steps: 32, Temperature: 4, Trust: 1, PublicImages: "never", LeastLikeness: 0.15},
		&Distill{Rounds: 5, PerClass: 100, Steps: 40},
	}
}

func (s Superseded) fill() {
	if s.Teacher != nil {
		words(&s.Teacher.PublicImages)
	}
}

// trimSuperseded removes the superseded parts from the name of a comparison's method: loda+prototypes becomes loda.
func trimSuperseded(method string) string {
	for _, suffix := range []string{"+teacher", "+public-images", "+prototypes"} {
		method = strings.TrimSuffix(method, suffix)
	}
	return method
}

// Prototypes is superseded: a stored config may have it, and a new run refuses it (docs/compatibility.md).
type Prototypes struct {
	// Clusters is the number of means that are released for each class.
	Clusters int `yaml:"clusters"`
	// Rounds is the number of k-means rounds. The first gives the class means.
	Rounds int `yaml:"rounds"`
	// NoiseMultiplier is the noise's standard deviation in each round, divided by the sensitivity.
	NoiseMultiplier float64 `yaml:"noise_multiplier"`
	// Size is the side, in pixels, to which images are pooled before they are averaged.
	Size int `yaml:"size"`
}

// Teacher is superseded: a stored config may have it, and a new run refuses it (docs/compatibility.md).
type Teacher struct {
	// Epsilon is the ε that the teacher alone would cost. It is part of the run's budget.
	Epsilon float64 `yaml:"epsilon"`
	// Steps is the number of gradient steps, each of which uses all images.
	Steps int `yaml:"steps"`
	// Temperature divides the teacher's logits before they become soft labels.
	Temperature float64 `yaml:"temperature"`
	// Trust is the teacher's part of a soft label; the rest is the class that the image was
	// made for.
	Trust float64 `yaml:"trust"`
	// PublicImages says whether the base's public images are handed out in place of drawn ones:
	// never, or if their likeness to the private ones is at least LeastLikeness.
	PublicImages string `yaml:"public_images"`
	// LeastLikeness is the similarity to the released class means that public images need in order to be handed out.
	LeastLikeness float64 `yaml:"least_likeness"`
}

// Distill is superseded: a stored config may have it, and a new run refuses it (docs/compatibility.md).
type Distill struct {
	// Epsilon is the ε that the clusters alone would cost. It is part of the run's budget.
	Epsilon float64 `yaml:"epsilon"`
	// Clusters is the number of clusters for each class. With 0 there are as many as the noise allows.
	Clusters int `yaml:"clusters"`
	// Rounds is the number of k-means rounds, each of which uses all images.
	Rounds int `yaml:"rounds"`
	// PerClass is the number of distilled images for each class. They come first in the output.
	PerClass int `yaml:"per_class"`
	// Steps is the number of gradient steps that optimise each distilled image.
	Steps int `yaml:"steps"`
}
