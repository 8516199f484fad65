package config

// Regions configures the private model of masks or boxes: their number, place, shape and appearance.
type Regions struct {
	// Share is its fraction of the privacy budget, as μ². It adds up with those of mixture and guide.
	Share float64 `yaml:"share"`
}

// DefaultRegions returns the defaults of the section regions.
func DefaultRegions() *Regions { return &Regions{Share: 0.45} }

// checkRegions refuses the methods that would ignore data.annotations.
func (r *RunSpec) checkRegions(c *checker) {
	if r.Data.Annotations == nil {
		c.require("regions", r.Regions == nil, "has no effect without data.annotations")
		return
	}
	const none = "draws no masks or boxes: remove it, or data.annotations"
	c.require("direct", r.Direct == nil, none)
	c.require("data.annotations", r.Regions != nil && r.Mixture != nil && r.Mixture.Format == Format && r.Guide != nil && r.Guide.Format == Format,
		"needs the sections regions, mixture and guide, the last two of format 6: 'dploda init' writes them, for a base that draws pixels and without --method")
	if r.Regions != nil {
		c.require("regions.share", r.Regions.Share > 0 && r.Regions.Share < 1, "must lie between 0 and 1, not %v", r.Regions.Share)
	}
}
