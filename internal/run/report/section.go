package report

import (
	"cmp"

	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/pipeline/results"
)

// addSection puts what the named phase reports into its places in the report.
func addSection(r *results.Report, phase string, s section.Section) {
	if s.Phase != nil {
		r.Phases[phase] = s.Phase
	}
	if c := s.Direct; c != nil {
		r.Direct = true
		r.Classifiers = []*results.Classifier{c}
		r.SyntheticImages = 0
		r.BaselineImages = 0
		if c.Test != nil {
			r.ClassifierAccuracy = &c.Test.Right
		}
	}
	r.Score = cmp.Or(s.Score, r.Score)
	r.Curves = cmp.Or(s.Curves, r.Curves)
	r.Segmentation = cmp.Or(s.Segmentation, r.Segmentation)
	if s.Labels != nil {
		r.Labels = s.Labels
	}
}
