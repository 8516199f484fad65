package sampler

import (
	"math"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/stat"
)

// A TrialSetting is sample.guidance and mixture.noise.
type TrialSetting struct{ Guidance, Noise float64 }

// The trials divide the config's values by these. They try no higher value: the adapters have not been trained on more
// noise.
var guidanceDivisors, noiseDivisors = [...]float64{3, math.Inf(1)}, [...]float64{2.5, 6.25}

// TrialBatches is the most batches that ChooseByTrial measures.
const TrialBatches = 1 + len(guidanceDivisors) + len(noiseDivisors)

// ChooseByTrial lowers the guidance and then the noise, where that is clearly better. measure returns what a
// Judge says of a batch, which has the same seeds at every setting.
func ChooseByTrial(start TrialSetting, seesLayouts bool, measure func(TrialSetting) ([]float64, error)) (TrialSetting, error) {
	best := start
	least, err := measure(best)
	try := func(s TrialSetting, handicap float64) {
		if err != nil || s == best {
			return
		}
		var terms []float64
		if terms, err = measure(s); err == nil && clearlyLess(terms, least, handicap) {
			best, least = s, terms
		}
	}
	for _, d := range guidanceDivisors {
		try(TrialSetting{start.Guidance / d, best.Noise}, 1)
	}
	handicap := 1.0
	if !seesLayouts { // the noise is there to vary the layouts, so only gross harm to the textures may lower it
		handicap = 2
	}
	for _, d := range noiseDivisors {
		try(TrialSetting{best.Guidance, start.Noise / d}, handicap)
	}
	return best, err
}

// clearlyLess reports that the mean of handicap·a lies two standard errors below that of b. A discrepancy
// is a statistic of pairs of images, whose error is about twice that of its terms' mean (Hoeffding 1948).
func clearlyLess(a, b []float64, handicap float64) bool {
	gain, deviation := stat.MeanStdDev(floats.AddScaledTo(make([]float64, len(a)), b, -handicap, a), nil)
	return gain > 2*2*stat.StdErr(deviation, float64(len(a)))
}
