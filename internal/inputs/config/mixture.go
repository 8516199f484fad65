package config

// Mixture configures a private mixture of Gaussians, whose samples are the initial images of diffusion. Its keys are described for
// format 6. The defaults belong to format 3, which holds without `format`, so set Share and Noise too.
type Mixture struct {
	// Format is the version of the method. Its tuned value is 6, or 3 for latent bases and for more than 500 classes.
	// A new run refuses 4 and 5.
	Format int `yaml:"format,omitempty"`
	// Share is the mixture's fraction of the privacy budget, as μ². Its tuned value follows from ε and the number of units.
	Share float64 `yaml:"share"`
	// Components is the number of Gaussians, which all classes share. With 0 there are as many as the noise allows.
	Components int `yaml:"components"`
	// Noise is added to an initial image before the network denoises it, in standard deviations of its pixels.
	// With more, the network changes more; with 0, nothing. The tuned value is 0.4, and `dploda init` writes 2.5 for many gradients.
	Noise float64 `yaml:"noise"`
	// Blobs looks for a spot, such as a nodule, that tells a class and lies elsewhere in each of its images, and paints it into
	// that class's synthetic images. It needs the encoder. The tuned value is true for images of at least 64 pixels a side.
	Blobs bool `yaml:"blobs,omitempty"`
}

// Current reports whether the section exists and has the format that `dploda init` writes.
func (m *Mixture) Current() bool { return m != nil && m.Format == Format }

// ForLatents reports whether the section exists and has format 3, which needs no guide.
func (m *Mixture) ForLatents() bool { return m != nil && (m.Format == 0 || m.Format == latentFormat) }

// DefaultMixture returns the defaults of the section mixture.
func DefaultMixture() *Mixture { return &Mixture{Share: 0.8, Noise: 3} }

// MaxMixtureNoise bounds mixture.noise.
const MaxMixtureNoise = 100

func (r *RunSpec) checkMixture(c *checker) {
	m := r.Mixture
	c.require("mixture.share", m.Share > 0 && m.Share < 1, "must lie between 0 and 1, not %v", m.Share)
	c.require("mixture.format", m.Format == 0 || latentFormat <= m.Format && m.Format <= Format, "must be 3, 4, 5 or 6, not %d", m.Format)
	c.require("mixture.format", m.Format != TokenFormat || r.Guide != nil && r.Guide.Format >= TokenFormat, "is 5, which needs guide.format 5 or later")
	c.within("mixture.components", m.Components, 0, 64)
	c.require("mixture.noise", m.Noise >= 0 && m.Noise <= MaxMixtureNoise, "must lie from 0 to %d, not %v", MaxMixtureNoise, m.Noise)
	c.require("finetune.time_range", len(r.Finetune.TimeRange) != 2 || r.Finetune.TimeRange[0] == 0,
		"must begin at 0 with a mixture, whose samples are denoised by the adapters all the way")
}
