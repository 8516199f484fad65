package roc

import (
	"math"
	"slices"

	"github.com/dploda/dploda/internal/phase/section"
)

// A histogram counts units by ascending score. Each count has independent noise of the same standard deviation.
type histogram struct {
	counts []float64
	noise  float64
}

func (h histogram) total() float64 {
	var sum float64
	for _, n := range h.counts {
		sum += n
	}
	return sum
}

// A number of units counts from so many standard deviations of its noise on. Source: the same holds for a class's recall.
const leastDeviations = 3

// measurable reports whether the number of units stands out of its noise.
func (h histogram) measurable() bool {
	return h.total() > leastDeviations*h.noise*math.Sqrt(float64(len(h.counts)))
}

func (h histogram) reversed() histogram {
	counts := slices.Clone(h.counts)
	slices.Reverse(counts)
	return histogram{counts, h.noise}
}

// mean returns the mean of a value that each bin gives its units.
func (h histogram) mean(values []float64) float64 {
	var sum float64
	for i, n := range h.counts {
		sum += n * values[i]
	}
	return sum / h.total()
}

// meanNoise is the variance that the noise gives to mean, if the true mean is truth (Fieller 1954).
func (h histogram) meanNoise(values []float64, truth float64) float64 {
	if h.noise == 0 {
		return 0
	}
	var squares float64
	for _, v := range values {
		squares += square(v - truth)
	}
	return squares * square(h.noise/h.total())
}

// ranks returns, for each bin, the fraction of the units that lie below it, with half of its own.
func (h histogram) ranks() []float64 {
	ranks := make([]float64, len(h.counts))
	total := h.total()
	var below float64
	for i, n := range h.counts {
		ranks[i] = (below + n/2) / total
		below += n
	}
	return ranks
}

// above returns, for each bin, the part of it that lies above the score below which this fraction of the units lies. Noise
// may let the units pass that fraction several times, so the score is the mean of all, which is their monotone rearrangement
// (Chernozhukov, Fernández-Val and Galichon 2010).
func (h histogram) above(fraction float64) []float64 {
	wanted := fraction * h.total()
	var position, below float64
	for _, n := range h.counts {
		low := min(below, below+n)
		switch high := max(below, below+n); {
		case high <= wanted:
			position++
		case low < wanted:
			position += (wanted - low) / (high - low)
		}
		below += n
	}
	parts := make([]float64, len(h.counts))
	for i := range parts {
		parts[i] = clamp(float64(i+1) - position)
	}
	return parts
}

// A curve is the ROC curve of one value: the scores of the units without it, and of those with it.
type curve struct {
	negatives, positives histogram
	binned               bool // the units in one bin differ in their scores
}

// mirrored is the curve of the other value of a label of two.
func (c curve) mirrored() curve {
	return curve{negatives: c.positives.reversed(), positives: c.negatives.reversed(), binned: c.binned}
}

func (c curve) row(label, value string, specificity float64) section.Curve {
	row := section.Curve{Label: label, Value: value, With: max(c.positives.total(), 0), Without: max(c.negatives.total(), 0)}
	if c.positives.measurable() && c.negatives.measurable() {
		row.AUC = c.auc()
		row.Sensitivity = c.sensitivity(specificity)
	}
	return row
}

// hidden is the most by which a classifier is taken to do better within a bin than chance, which ties stand for.
// Source: with it, the intervals hold in TestTheIntervalsHoldTheTrueFigures.
const hidden = 0.25

// auc is the Mann-Whitney statistic. Its sampling variance is that of method 5 in Newcombe (2006), Statistics in Medicine 25, 559.
func (c curve) auc() *section.Figure {
	beaten := c.negatives.ranks() // by a positive unit of each bin
	beating := c.positives.ranks()
	for i, rank := range beating {
		beating[i] = 1 - rank
	}
	with := c.positives.total()
	without := c.negatives.total()
	others := max((with+without)/2-1, 0)
	f := figure(c.positives.mean(beaten), func(auc float64) float64 {
		sampling := auc * (1 - auc) * (1 + others*(1-auc)/(2-auc) + others*auc/(1+auc)) / (with * without)
		return sampling + c.positives.meanNoise(beaten, auc) + c.negatives.meanNoise(beating, auc)
	})
	if c.binned {
		ties := c.positives.mean(c.negatives.counts) / without
		widen(f, 0, hidden*ties)
	}
	return f
}

// sensitivity has Wilson's interval, widened by as much as the uncertain threshold moves the estimate.
func (c curve) sensitivity(specificity float64) *section.Figure {
	found := c.found(specificity)
	f := figure(c.positives.mean(found), func(sensitivity float64) float64 {
		return sensitivity*(1-sensitivity)/c.positives.total() + c.positives.meanNoise(found, sensitivity)
	})
	// The true threshold has about this specificity among the tested units. Noise makes the curve zigzag, so the ends of
	// the range alone could hide how far the estimate moves within it.
	variance := specificity*(1-specificity)/c.negatives.total() + c.negatives.meanNoise(found, 1-specificity)
	const steps = 4
	fewest := f.Value
	most := f.Value
	for step := -steps; step <= steps; step++ {
		other := specificity + section.IntervalZ*math.Sqrt(variance)*float64(step)/steps
		sensitivity := clamp(c.positives.mean(c.found(other)))
		if other >= 1 { // the threshold may lie above all units
			sensitivity = 0
		}
		fewest = min(fewest, sensitivity)
		most = max(most, sensitivity)
	}
	widen(f, f.Value-fewest, most-f.Value)
	if cut := slices.IndexFunc(found, func(part float64) bool { return part > 0 }); c.binned && cut >= 0 {
		// The curve bulges above the straight line across the bin that the threshold cuts, at most by a parabola of the area hidden.
		bulge := 6 * hidden * found[cut] * (1 - found[cut])
		f.Interval[1] = clamp(f.Interval[1] + bulge*max(c.positives.counts[cut], 0)/c.positives.total())
	}
	return f
}

// found returns the part of each bin that is called positive at a specificity. A threshold cannot part equal scores.
func (c curve) found(specificity float64) []float64 {
	if c.binned {
		return c.negatives.above(specificity)
	}
	const rounding = 1e-9
	parts := make([]float64, len(c.negatives.counts))
	wanted := specificity*c.negatives.total() - rounding
	var below float64
	for i, n := range c.negatives.counts {
		if below >= wanted {
			parts[i] = 1
		}
		below += n
	}
	return parts
}

// figure gives an estimate the interval of all true values from which it lies at most IntervalZ standard deviations away.
func figure(estimate float64, variance func(truth float64) float64) *section.Figure {
	const steps = 1000
	value := clamp(estimate)
	f := &section.Figure{Value: value, Interval: section.Interval{value, value}}
	for step := range steps + 1 {
		truth := float64(step) / steps
		if square(value-truth) <= square(section.IntervalZ)*variance(truth) {
			f.Interval[0] = min(f.Interval[0], truth)
			f.Interval[1] = max(f.Interval[1], truth)
		}
	}
	return f
}

// widen adds independent errors to the two sides of an interval.
func widen(f *section.Figure, down, up float64) {
	f.Interval[0] = clamp(f.Value - math.Hypot(f.Value-f.Interval[0], max(down, 0)))
	f.Interval[1] = clamp(f.Value + math.Hypot(f.Interval[1]-f.Value, max(up, 0)))
}

func clamp(fraction float64) float64 { return min(max(fraction, 0), 1) }

func square(x float64) float64 { return x * x }
