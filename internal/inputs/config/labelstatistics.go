package config

// LabelStatistics configures the release of which labels go together. Every run with several labels has that release.
type LabelStatistics struct {
	// Share sets the noise of the labels' frequencies and pairwise relations, so that they alone would cost this fraction of privacy.epsilon.
	Share float64 `yaml:"share"`
}

// DefaultLabelStatistics returns the defaults of the section labels, which also apply if the section is absent.
func DefaultLabelStatistics() *LabelStatistics { return &LabelStatistics{Share: 0.1} }

func (r *RunSpec) checkLabelStatistics(c *checker) {
	c.require("labels.share", r.Labels.Share > 0 && r.Labels.Share < 1, "must lie between 0 and 1, not %v", r.Labels.Share)
}
