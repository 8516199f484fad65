package runner

import (
	"testing"

	"github.com/dploda/dploda/internal/config"
)

// These runs have a mixture of format 4 and a guide of format 3.
func earlierFormats(s *config.RunSpec) {
	s.Mixture.Format, s.Mixture.Share, s.Guide.Format = config.LayoutFormat, 0.6, 0
}

func TestPyTorchSamplesAGuidedRun(t *testing.T) {
	drawGuidedInPyTorch(t, 270, earlierFormats)
}

func TestPyTorchSamplesWithAutoguidanceAndRefinement(t *testing.T) {
	drawGuidedInPyTorch(t, 90, func(s *config.RunSpec) {
		earlierFormats(s)
		s.Sample.Autoguidance, s.Sample.Guidance, s.Sample.RefineNoise = true, 1.5, 1
		s.Thumbnail = nil // or further steering would hide the noise that this untrained network leaves
	})
}
