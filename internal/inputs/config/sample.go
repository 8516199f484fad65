package config

// Sample configures the synthetic images.
type Sample struct {
	// Images is the number of synthetic images to generate.
	Images int `yaml:"images" json:"images"`
	// Sampler selects the solver of the reverse diffusion.
	Sampler string `yaml:"sampler" json:"sampler"`
	// Steps is the number of denoising steps for each image.
	Steps int `yaml:"steps" json:"steps"`
	// Guidance is the weight of classifier-free guidance, or of autoguidance. With 0 there is none.
	Guidance float64 `yaml:"guidance" json:"guidance"`
	// Autoguidance makes guidance lead away from the frozen base, and so strengthens all that the adapters have learnt.
	Autoguidance bool `yaml:"autoguidance,omitempty" json:"autoguidance,omitempty"`
	// RefineNoise is added to the steered images, in multiples of their contrast, and one more step of the network removes it
	// together with the steering's artefacts. With 0 there is no such step.
	RefineNoise float64 `yaml:"refine_noise,omitempty" json:"refine_noise,omitempty"`
	// SteerAgain repeats the steering after RefineNoise's step, and so restores the real detail that the network has removed.
	// If it is set in a run without a guide or a mixture, both keys are ignored.
	SteerAgain bool `yaml:"steer_again,omitempty" json:"steer_again,omitempty"`
	// Tune lets the run lower Guidance and mixture.noise, where trial batches then come nearer to the guide's released statistics. It costs no privacy.
	Tune bool `yaml:"tune,omitempty" json:"tune,omitempty"`
	// Eta sets how much fresh noise the ddim sampler adds: none at 0, and as much as ddpm at 1.
	Eta float64 `yaml:"eta" json:"eta"`
	// Unrounded gives each pixel value 16 bits. It is not a key of the config: `dploda sample` sets it for output
	// formats that need it.
	Unrounded bool `yaml:"-" json:"unrounded,omitempty"`
}

// NetworkSteps returns the denoising steps of an image, including the one for RefineNoise.
func (s Sample) NetworkSteps() int {
	if s.RefineNoise > 0 {
		return s.Steps + 1
	}
	return s.Steps
}

// Validate reports the first impossible value, as a *ValueError.
func (s Sample) Validate() error {
	var c checker
	s.check(&c)
	return c.err()
}

func (r *RunSpec) canRefine() bool {
	return r.Guide != nil && r.Mixture != nil && r.Mixture.Format >= LayoutFormat
}

func (r *RunSpec) checkSample(c *checker) {
	r.Sample.check(c)
	c.require("sample.autoguidance", !r.Sample.Autoguidance || r.Adapter.Kind == "loda" && r.Adapter.Nonlinearity != "identity",
		"needs adapter.kind loda with a nonlinearity, since an export merges other adapters into the base")
	c.require("sample.refine_noise", r.Sample.RefineNoise == 0 || r.canRefine(),
		"needs the section guide, and mixture.format 4 or later")
	c.require("sample.tune", !r.Sample.Tune || r.Sample.RefineNoise > 0, "needs sample.refine_noise")
}

func (s Sample) check(c *checker) {
	c.positive("sample.images", s.Images, maxImages)
	c.oneOf("sample.sampler", s.Sampler, "ddpm", "ddim", "dpm++")
	c.within("sample.steps", s.Steps, 1, 10_000)
	c.require("sample.guidance", s.Guidance >= 0 && s.Guidance <= 100, "must lie from 0 to 100, not %v", s.Guidance)
	c.require("sample.refine_noise", s.RefineNoise >= 0 && s.RefineNoise <= 1, "must lie from 0 to 1, not %v", s.RefineNoise)
	c.require("sample.eta", s.Eta >= 0 && s.Eta <= 1, "must lie from 0 to 1, not %v", s.Eta)
	c.require("sample.eta", s.Eta == 0 || s.Sampler == "ddim", "is for sampler ddim, not %s", s.Sampler)
}
