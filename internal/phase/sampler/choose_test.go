package sampler

import (
	"errors"
	"math"
	"math/rand/v2"
	"testing"
)

func TestHarmIsRejectedAndHelpIsKept(t *testing.T) {
	start := TrialSetting{1.5, 2.5}
	for name, c := range map[string]struct {
		discrepancy func(TrialSetting) float64
		seesLayouts bool
		want        TrialSetting
	}{
		"both help":             {func(s TrialSetting) float64 { return 9 - s.Guidance - s.Noise }, true, start},
		"both harm":             {func(s TrialSetting) float64 { return 9 + s.Guidance + s.Noise }, true, TrialSetting{0, 0.4}},
		"some guidance helps":   {func(s TrialSetting) float64 { return 9 + math.Abs(s.Guidance-0.6) - s.Noise }, true, TrialSetting{0.5, 2.5}},
		"only chance differs":   {func(TrialSetting) float64 { return 9 }, true, start},
		"textures suffer a bit": {func(s TrialSetting) float64 { return 9 + s.Guidance + s.Noise }, false, TrialSetting{0, 2.5}},
		"textures suffer much":  {func(s TrialSetting) float64 { return 1 + s.Noise*s.Noise }, false, TrialSetting{1.5, 1}},
	} {
		random, batches := rand.New(rand.NewPCG(1, 2)), 0
		got, err := ChooseByTrial(start, c.seesLayouts, func(s TrialSetting) (terms []float64, _ error) {
			for batches++; len(terms) < 192; {
				terms = append(terms, c.discrepancy(s)+0.3*random.NormFloat64())
			}
			return terms, nil
		})
		if got != c.want || err != nil || batches != TrialBatches {
			t.Errorf("%s: %v after %d batches, %v", name, got, batches, err)
		}
	}
}

func TestAFailedBatchEndsTheTrial(t *testing.T) {
	failure := errors.New("no workers")
	_, err := ChooseByTrial(TrialSetting{3, 1}, true, func(s TrialSetting) ([]float64, error) {
		if s.Guidance == 1 {
			return nil, failure
		}
		return []float64{1, 2}, nil
	})
	if !errors.Is(err, failure) {
		t.Error(err)
	}
}
