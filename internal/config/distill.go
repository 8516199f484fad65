package config

// Distill configures images that are painted from private clusters of the teacher's features.
type Distill struct {
	Epsilon  float64 `yaml:"epsilon"`  // what the clusters would cost by themselves
	Clusters int     `yaml:"clusters"` // of each class; 0: as many as the noise allows
	Rounds   int     `yaml:"rounds"`   // of k-means, each on all images
	// PerClass is how many images of each class are painted, before all others.
	PerClass int `yaml:"per_class"`
	Steps    int `yaml:"steps"` // of descent, for each of them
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
