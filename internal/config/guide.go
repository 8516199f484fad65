package config

// Guide configures a private classifier that steers each drawn image toward its class.
type Guide struct {
	// Share sets the guide's noise, so that the guide alone would cost this fraction of privacy.epsilon.
	Share float64 `yaml:"share"`
	// Steps is the number of noised sums. The first eighth of them give the features' means, and the others are gradient steps.
	Steps int `yaml:"steps"`
}

// DefaultGuide is the section before its keys are read, if there is one.
func DefaultGuide() *Guide { return &Guide{Share: 0.5, Steps: 50} }

func (r *RunSpec) checkGuide(c *checker) {
	g := r.Guide
	c.require("guide", r.Mixture != nil && r.Mixture.Noise > 0, "steers what the network makes of a mixture's samples: add the section mixture, with a noise above 0, or leave this one out")
	c.require("guide.share", g.Share > 0 && g.Share < 1, "must lie between 0 and 1, not %v", g.Share)
	c.within("guide.steps", g.Steps, 2, 1000)
}
