package runner

import (
	"testing"

	"github.com/dploda/dploda/internal/inputs/config"
)

func TestPyTorchSamplesWithAutoguidanceAndRefinement(t *testing.T) {
	drawGuidedInPyTorch(t, 90, func(s *config.RunSpec) {
		s.Sample.Autoguidance, s.Sample.Guidance, s.Sample.RefineNoise = true, 1.5, 1
		s.Thumbnail = nil // or further steering would hide the noise that this untrained network leaves
	})
}
