package config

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

// DefaultDistill is the section before its keys are read, if there is one.
func DefaultDistill() *Distill { return &Distill{Rounds: 5, PerClass: 100, Steps: 40} }

// MostDistillSteps bounds distill.steps.
const MostDistillSteps = 1000
