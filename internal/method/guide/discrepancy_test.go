package guide

import (
	"testing"

	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase/phasetest"
	"github.com/dploda/dploda/internal/phase/sampler"
)

// Guidance stands for contrast here, of which one value is that of the private images.
func TestATrialFindsTheGuidanceThatMatchesTheRelease(t *testing.T) {
	for encoder, l := range map[*vit.Model]Link{nil: {textureGuide(t)}, vit.Random(1): {encoderGuide(t)}} {
		for _, want := range []float64{0, 0.5, 1.5} {
			got, err := sampler.ChooseByTrial(sampler.TrialSetting{Guidance: 1.5}, l.SeesLayouts(), func(s sampler.TrialSetting) ([]float64, error) {
				random := phasetest.Random(2)
				images := phasetest.Images(t, square, 3, 48, func(class int) []float32 {
					return linalg.Scaled(float32((0.25+s.Guidance)/(0.25+want)), textured(class, random))
				})
				return l.Discrepancies(t.Context(), &sampler.Generator{Device: cpu.New(), Encoder: encoder}, images)
			})
			if err != nil || got.Guidance != want || l.SeesLayouts() != (encoder != nil) {
				t.Errorf("encoder %t: a guidance of %g, not %g: %v", l.SeesLayouts(), got.Guidance, want, err)
			}
		}
	}
}
