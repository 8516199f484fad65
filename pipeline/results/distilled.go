package results

import (
	"fmt"
	"strings"

	"github.com/dploda/dploda/internal/config"
)

// Distilling is the part of a Recipe that says which images are painted from clusters, and how.
//
// Deprecated: new runs have the mixture and the guide, which [Recipe.Files] names.
type Distilling struct {
	Hash     string `json:"sha256"` // of clusters.safetensors
	PerClass int    `json:"per_class"`
	Steps    int    `json:"steps"`
}

func (d Distilling) possible() bool {
	return d.PerClass > 0 && d.Steps > 0 && d.Steps <= config.MostDistillSteps
}

// Distilled is what a report says of such images.
//
// Deprecated: new runs have the mixture and the guide, which report in [Report.Phases].
type Distilled struct {
	Images       int      `json:"images"`
	Clusters     int      `json:"clusters"` // of all classes, that stand clear of the noise
	Rounds       int      `json:"rounds"`
	EpsilonAlone *float64 `json:"epsilon_alone"`
	// Without are the classes that have no such cluster.
	Without []string `json:"classes_without,omitempty"`
	// Accuracy is that of the first classifier on these images alone: for data declared public only.
	Accuracy *float64 `json:"accuracy,omitempty"`
}

// Sentence is the count for people.
func (d *Distilled) Sentence() string {
	text := fmt.Sprintf("%d of the images, the first of their classes, are painted from %d released cluster means.", d.Images, d.Clusters)
	if len(d.Without) > 0 {
		text += " None shows " + strings.Join(d.Without, ", ") + ": too few images to stand clear of the noise."
	}
	return text
}
