package results

import (
	"fmt"
	"strings"
)

// Teaching is the part of a Recipe that says what is done with the run's teacher.
//
// Deprecated: new runs have the mixture and the guide, which [Recipe.Files] names.
type Teaching struct {
	Hash        string  `json:"sha256"` // of teacher.safetensors
	Temperature float64 `json:"temperature"`
	Trust       float64 `json:"trust"`
	// Knowledge is the hash of the base's encoder and public images where these are handed out.
	Knowledge  string     `json:"knowledge_sha256,omitempty"`
	Distilling Distilling `json:"distill,omitzero"`
}

// Teacher is what a report says of one.
//
// Deprecated: new runs have the mixture and the guide, which report in [Report.Phases].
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

// PublicImages credits those among the images handed out that no network drew.
type PublicImages struct {
	Images    int      `json:"images"`
	Unchanged int      `json:"unchanged"` // the others are mirrored or moved a little
	Classes   []string `json:"classes"`   // all of whose images they are
	// After is how many distilled images come first in such a class.
	After   int    `json:"after_distilled,omitempty"`
	Source  string `json:"source"`
	Licence string `json:"licence"`
}

// Sentence is the credit for people.
func (p *PublicImages) Sentence() string {
	which := "all"
	if p.After > 0 {
		which = fmt.Sprintf("all but the first %d, which are distilled,", p.After)
	}
	return fmt.Sprintf("%d of the images are public ones that the teacher chose, %d as they are and %d hardly changed: %s of %s. Source: %s. Licence: %s.",
		p.Images, p.Unchanged, p.Images-p.Unchanged, which, strings.Join(p.Classes, ", "), p.Source, p.Licence)
}

// Kind is the word for a set of images of which p, or nil, credits the public ones.
//
// Deprecated: it overlooks the drawn ones. Use Origins.Kind.
func (p *PublicImages) Kind() string {
	switch {
	case p == nil:
		return "synthetic"
	case p.After > 0:
		return "distilled and chosen"
	}
	return "chosen"
}
