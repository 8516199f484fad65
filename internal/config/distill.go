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

func (r *RunSpec) checkDistill(c *checker) {
	d := r.Distill
	c.require("distill", r.Teacher != nil, "needs the section teacher, whose features it clusters and who labels its images")
	c.require("distill.epsilon", d.Epsilon > 0 && d.Epsilon <= 1000, "must be given: the part of privacy.epsilon that the clusters would cost by themselves, for example two thirds of it, not %v", d.Epsilon)
	c.within("distill.clusters", d.Clusters, 0, 256)
	c.within("distill.rounds", d.Rounds, 1, 100)
	c.positive("distill.per_class", d.PerClass, maxImages)
	c.within("distill.steps", d.Steps, 10, MostDistillSteps)
}
