package results

import (
	"fmt"
	"strings"
)

// Only the stored reports of superseded methods have these parts.

// Prototypes shows the private prototypes apart from DP-LoDA.
type Prototypes struct {
	// EpsilonAlone is what the prototypes would cost by themselves.
	EpsilonAlone *float64 `json:"epsilon_alone"`
	// The ablation, each of BaselineImages images: sampled with the prototypes and
	// no gradient step, by the fine-tuned adapter without its prototypes, and with
	// both, as the run samples.
	Accuracy        *float64 `json:"accuracy,omitempty"`
	AdapterAccuracy *float64 `json:"adapter_alone_accuracy,omitempty"`
	BothAccuracy    *float64 `json:"both_accuracy,omitempty"`
	Clusters        int      `json:"clusters"`
	Rounds          int      `json:"rounds"`
}

// Teacher is what a report says of the classifier that gave the images soft labels.
type Teacher struct {
	EpsilonAlone *float64 `json:"epsilon_alone"`
	Steps        int      `json:"steps"`
	Encoder      string   `json:"encoder"`
	EncoderHash  string   `json:"encoder_sha256"`
	Licence      string   `json:"encoder_licence,omitempty"`
	// Unknown are the classes whose released counts drown in their noise.
	Unknown []string `json:"unknown_classes,omitempty"`
	// Rule is there where the config allows public images.
	Rule *Rule `json:"rule,omitempty"`
	// Accuracy is the teacher's own on real held-out images, and HardAccuracy that of the first
	// classifier without the soft labels: for data declared public only.
	Accuracy     *float64 `json:"accuracy,omitempty"`
	HardAccuracy *float64 `json:"hard_labels_accuracy,omitempty"`
}

// Rule is what decided for or against public images.
type Rule struct {
	Likeness float64 `json:"likeness"`
	Least    float64 `json:"least_likeness"`
}

// Distilled is what a report says of the images that were painted from cluster means.
type Distilled struct {
	Images       int      `json:"images"`
	Clusters     int      `json:"clusters"` // of all classes, that stand clear of the noise
	Rounds       int      `json:"rounds"`
	EpsilonAlone *float64 `json:"epsilon_alone"`
	// Without are the classes that have no such cluster.
	Without []string `json:"classes_without,omitempty"`
	// Accuracy is the first classifier's accuracy on these images alone: for data declared public only.
	Accuracy *float64 `json:"accuracy,omitempty"`
}

// Sentence states the count for people.
func (d *Distilled) Sentence() string {
	text := fmt.Sprintf("%d of the images, the first of their classes, are painted from %d released cluster means.", d.Images, d.Clusters)
	if len(d.Without) > 0 {
		text += " None shows " + strings.Join(d.Without, ", ") + ": too few images to stand clear of the noise."
	}
	return text
}
