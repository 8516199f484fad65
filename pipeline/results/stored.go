package results

import (
	_ "embed"
	"fmt"
	"strings"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/phase/sampler"
)

// This file has all that the package knows of superseded methods. Programs read stored reports through these
// types, so they cannot lie in internal/method/stored.

// Parts of the Recipe of a superseded method, and the credit for the public images that it hands out.
type (
	Teaching     = sampler.Teaching
	Distilling   = sampler.Distilling
	PublicImages = sampler.PublicImages
)

// The origins of images that no network drew.
const (
	OriginDistilled = sampler.OriginDistilled
	OriginPublic    = sampler.OriginPublic
)

// storedText defines the templates of report.html for Superseded.
//
//go:embed stored.html
var storedText string

// Superseded is the part of a Report that only the stored run of a superseded method has.
type Superseded struct {
	Prototypes *Prototypes `json:"prototypes,omitempty"`
	Teacher    *Teacher    `json:"teacher,omitempty"`
	Distilled  *Distilled  `json:"distilled,omitempty"`
}

// accuracies adds lines to the table of Report.Summary.
func (s Superseded) accuracies(accuracy func(name string, value *float64)) {
	if t := s.Teacher; t != nil {
		accuracy("  without soft labels", t.HardAccuracy)
		accuracy("  the teacher itself", t.Accuracy)
	}
	if d := s.Distilled; d != nil {
		accuracy("  distilled images alone", d.Accuracy)
	}
	if p := s.Prototypes; p != nil {
		accuracy("  prototypes alone", p.Accuracy)
		accuracy("  without prototypes", p.AdapterAccuracy)
	}
}

// supersededLines tells, in Report.Summary, of the images that no network drew.
func (r *Report) supersededLines(line func(name, format string, args ...any)) {
	if t := r.Teacher; t != nil && t.Rule != nil {
		line("public images' likeness", "%.3f; they are handed out from %g on", t.Rule.Likeness, t.Rule.Least)
	}
	if r.Distilled != nil || r.PublicImages != nil {
		line("handed out", "%s", r.Origins())
	}
	if d := r.Distilled; d != nil {
		line("distilled images", "%s", terminal.Harmless(d.Sentence()))
	}
	if p := r.PublicImages; p != nil {
		line("public images", "%s", terminal.Harmless(p.Sentence()))
	}
}

// rows adds to the table of accuracies in report.html. n is Report.BaselineImages.
func (s Superseded) rows(row func(accuracy *float64, trainedOn, meaning string), n int) {
	if t := s.Teacher; t != nil {
		row(t.HardAccuracy, "the same without soft labels", "By their folders alone, as whoever ignores the array probabilities of samples.npz has them.")
		row(t.Accuracy, "the teacher itself", "A linear classifier of the encoder's features, learned from the private images within the same ε.")
	}
	if d := s.Distilled; d != nil {
		row(d.Accuracy, fmt.Sprintf("the %d distilled images alone", d.Images), "With their soft labels, for as many epochs.")
	}
	if p := s.Prototypes; p != nil {
		row(p.BothAccuracy, fmt.Sprintf("%d of them", n), "As many as in the rows below: fine-tuned, with the private prototypes.")
		row(p.Accuracy, fmt.Sprintf("%d images, the prototypes alone", n), "Sampled with the private prototypes and no gradient step: what fine-tuning adds stands against it.")
		row(p.AdapterAccuracy, fmt.Sprintf("%d images, the adapter without its prototypes", n), "It was fine-tuned with them: this is what it loses without, not what fine-tuning reaches that never had any.")
	}
}

// SupersededSampling is the part of Sampled that is empty unless the model is of a superseded method.
type SupersededSampling struct {
	Prototypes   string        `json:"prototypes_sha256"`
	Distilled    int           `json:"distilled_images,omitempty"` // painted from clusters, not drawn
	PublicImages *PublicImages `json:"public_images,omitempty"`
}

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

// Origins counts the images of a set by where they come from. Today's methods draw all of them.
type Origins struct{ Drawn, Distilled, Public int }

// CountOrigins divides n images into the distilled ones, those that public credits, and the rest. public may be nil.
func CountOrigins(n, distilled int, public *PublicImages) Origins {
	o := Origins{Distilled: distilled}
	if public != nil {
		o.Public = public.Images
	}
	o.Drawn = n - o.Distilled - o.Public
	return o
}

// Origins counts the run's images by their origin.
func (r *Report) Origins() Origins {
	if r.Distilled == nil {
		return CountOrigins(r.SyntheticImages, 0, r.PublicImages)
	}
	return CountOrigins(r.SyntheticImages, r.Distilled.Images, r.PublicImages)
}

// Origins counts the images that were asked for by their origin.
func (s *Sampled) Origins() Origins {
	return CountOrigins(s.Sample.Images, s.Distilled, s.PublicImages)
}

func (o Origins) total() int { return o.Drawn + o.Distilled + o.Public }

// Kind is the adjective for the set, in a title.
func (o Origins) Kind() string {
	switch {
	case o.Public == 0:
		return "synthetic"
	case o.Drawn+o.Distilled == 0:
		return "public"
	}
	return "synthetic and public"
}

// String counts the set: "704 drawn, 15 distilled and 105 public images".
func (o Origins) String() string {
	var parts []string
	for i, n := range []int{o.Drawn, o.Distilled, o.Public} {
		if n > 0 {
			parts = append(parts, fmt.Sprint(n, " ", []string{OriginDrawn, OriginDistilled, OriginPublic}[i]))
		}
	}
	if o.Distilled+o.Public == 0 {
		return terminal.Count(o.Drawn, "synthetic image")
	}
	if last := len(parts) - 1; last > 0 {
		return strings.Join(parts[:last], ", ") + " and " + parts[last] + " images"
	}
	return parts[0] + " images"
}
