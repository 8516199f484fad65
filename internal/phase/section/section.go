// Package section has the parts of a run's report that its phases fill in. A phase returns its [Section], and
// package results, which no method imports, puts the sections together.
package section

import "fmt"

// A Section is what one phase adds to the report. It sets only the fields that it has.
type Section struct {
	Phase *Phase
	// Direct is the classifier of a run that makes no images.
	Direct *Classifier

	// The noisy measurements on held-out units.
	Score        *Score
	Labels       Labels
	Segmentation *Segmentation
	Curves       *Curves
}

// Phase is what a private phase says of itself.
type Phase struct {
	Summary      string      `json:"summary"`
	EpsilonAlone *float64    `json:"epsilon_alone"`
	Ablations    []*Ablation `json:"ablations,omitempty"` // on data declared public
}

// Ablation is the accuracy of the config's first classifier when it is trained on other images than the run's.
type Ablation struct {
	TrainedOn string   `json:"trained_on"`
	Meaning   string   `json:"meaning"`
	Accuracy  *float64 `json:"accuracy"`
}

// Classifier is one classifier trained on the synthetic images alone.
type Classifier struct {
	Name          string `json:"name"`    // as in evaluate.classifiers
	Network       string `json:"network"` // in words
	Parameters    int    `json:"parameters"`
	TrainedImages int    `json:"trained_images"`
	Epochs        int    `json:"epochs"`
	// ChosenEpoch, from 1, is the one whose weights were taken: the best on the
	// held-out synthetic images or, by evaluate.choose, the last.
	ChosenEpoch int `json:"chosen_epoch"`
	// Fit is its accuracy on up to 1,000 of the images that it was trained on.
	Fit *float64 `json:"fit,omitempty"`
	// HeldOut scores it on synthetic images that it was not trained on. That uses released images alone, and shows only
	// how consistent they are.
	HeldOut *Scores `json:"held_out_synthetic,omitempty"`
	// Test is on real held-out images, for data declared public only.
	Test *Scores `json:"test_real,omitempty"`
}

// leastFit is the share of its training images that a classifier gets right if it fits them.
const leastFit = 0.98

// Underfits reports that the classifier gets too many of its own training images wrong. It is false
// without a Fit.
func (c *Classifier) Underfits() bool { return c.Fit != nil && *c.Fit < leastFit }

// SummaryLine formats a label and its value in the summary for a terminal.
const SummaryLine = "  %-26s %s\n"

// Percent formats a share from 0 to 1.
func Percent(share float64) string { return fmt.Sprintf("%.1f %%", 100*share) }
