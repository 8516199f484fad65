package config

// Guide configures private texture statistics and a noised classifier, which steer the drawn images toward their classes.
// Its keys are described for format 6.
type Guide struct {
	// Format is the version of the method, 6 under `defaults: tuned` and else 3.
	// A new run needs 6.
	Format int `yaml:"format,omitempty"`
	// Share is the guide's fraction of the privacy budget, as μ². It adds up with the mixture's, and the adapters get the rest; beyond a sum of 0.99, both are scaled down.
	// Its tuned value follows from ε and the number of units; the default belongs to format 3.
	Share float64 `yaml:"share"`
	// Steps is the number of noised sums. Most give the statistics, and up to about a third train the classifier.
	Steps int `yaml:"steps"`
	// Encoder is a pre-trained DINOv2 whose features steer too: hf:OWNER/NAME or a folder. It must not have seen the private images.
	Encoder string `yaml:"encoder,omitempty"`
	// EncoderSteps is how many steps of steering each image takes with the encoder. They cost time but no privacy. The tuned value is 48, and 0 means 24.
	EncoderSteps int `yaml:"encoder_steps"`
	// FastSteering lets processors steer with the encoder in 8-bit integers, which saves about a third of the time.
	FastSteering bool `yaml:"fast_steering"`
	// FastEncoding lets processors encode the private images in 8-bit integers too, which shortens the private phases. The guarantee is the same.
	FastEncoding bool `yaml:"fast_encoding,omitempty"`
	// LinearShare is the fraction of the privacy budget, as μ², that trains the direct classifier on the encoder's features. It adds up with the other fractions.
	// Its tuned value follows from ε and the units of a class. With 0, the run has no such classifier.
	LinearShare float64 `yaml:"linear_share,omitempty"`
}

// LinearShare returns guide.linear_share, or 0 without a guide.
func (r *RunSpec) LinearShare() float64 {
	if r.Guide == nil {
		return 0
	}
	return r.Guide.LinearShare
}

// The formats of a guide and of a mixture (docs/compatibility.md).
const (
	latentFormat = 3 // the mixture needs no guide
	LayoutFormat = 4 // the mixture leaves textures to the guide
	TokenFormat  = 5 // mixture and guide take several labels and an encoder's patch tokens
	Format       = 6 // `dploda init` writes it
)

// Current reports whether the section exists and has the format that `dploda init` writes.
func (g *Guide) Current() bool { return g != nil && g.Format == Format }

// DefaultGuide returns the defaults of the section guide.
func DefaultGuide() *Guide { return &Guide{Share: 0.78, Steps: 48} }

// DefaultEncoderSteps is what an encoder_steps of 0 means.
const DefaultEncoderSteps = 24

// MinGuideSteps allows one step for each stage of the guide's training, and a second step for the means.
const MinGuideSteps = 5

func (r *RunSpec) checkGuide(c *checker) {
	g := r.Guide
	c.require("guide.format", g.Format == 0 || LayoutFormat <= g.Format && g.Format <= Format, "must be 4, 5, 6 or left out, not %d", g.Format)
	c.require("guide.share", g.Share > 0 && g.Share < 1, "must lie between 0 and 1, not %v", g.Share)
	c.within("guide.steps", g.Steps, MinGuideSteps, 1000)
	c.within("guide.encoder_steps", g.EncoderSteps, 0, 1000)
	c.require("guide.encoder_steps", g.Encoder != "" || g.EncoderSteps == 0, "has no effect without guide.encoder")
	c.require("guide.fast_steering", g.Encoder != "" || !g.FastSteering, "has no effect without guide.encoder")
	c.decay("guide.linear_share", g.LinearShare)
	c.require("guide.linear_share", g.Encoder != "" || g.LinearShare == 0, "needs guide.encoder")
	c.require("guide.fast_encoding", g.Encoder != "" || !g.FastEncoding, "has no effect without guide.encoder")
}

func (r *RunSpec) checkThumbnailSize(c *checker) {
	t := r.Thumbnail
	c.require("thumbnail", len(t) == 2 && len(r.Image) == 3 && min(t[0], t[1]) > 0 && t[0] <= r.Image[1] && t[1] <= r.Image[2],
		"must be a height and a width within those of the key image, not %v", t)
}

func (r *RunSpec) checkThumbnail(c *checker) {
	r.checkThumbnailSize(c)
	c.require("thumbnail", r.Guide != nil, "needs the section guide, which enlarges the thumbnails")
	c.require("thumbnail", r.Mixture == nil || r.Mixture.Format >= LayoutFormat, "does not go with a mixture of format 3")
}
