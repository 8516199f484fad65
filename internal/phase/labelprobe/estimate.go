package labelprobe

import (
	"context"
	"math"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/phase/section"
)

// The AUCs that divide the verdicts.
const (
	chance     = 0.5
	negligible = 0.55
	weak       = 0.6
)

// Thresholds on the share of a synthetic label's variance that remains within the classes. Below determined, the class
// all but fixes the label; below related, the class says something about it.
const determined, related = 0.1, 0.8

// Measure is like Estimate, but counts single images and adds no noise. Its result is as private as the images.
func (p *Probe) Measure(ctx context.Context, images dataset.Dataset, row func(image int) attributes.Row) (section.Labels, error) {
	histograms := make([]float32, p.Dim())
	for i := 0; i < images.Len() && ctx.Err() == nil; i++ {
		p.Add(histograms, 1, images.Image(i), images.Label(i), row(i))
	}
	sum := make([]float64, len(histograms))
	for i, v := range histograms {
		sum[i] = float64(v)
	}
	return p.Estimate(sum, 1, 0), ctx.Err()
}

// Estimate judges each attribute by histograms that Add made with this norm, and that have noise of sigma.
func (p *Probe) Estimate(histograms []float64, norm, sigma float64) (labels section.Labels) {
	counts, sizes := make([]count, len(histograms)), make([]float64, p.Classes)
	for k := range p.Classes {
		for t := range p.targets {
			for outcome := range outcomes {
				weight := norm * math.Sqrt(float64(p.squaredWeight(k, t, outcome))) / float64(p.norms[k])
				for bin := range bins {
					i := p.firstBin(k, t, outcome) + bin
					counts[i] = count{histograms[i] / weight, sigma * sigma / (weight * weight)}
					sizes[k] += counts[i].units / float64(len(p.targets))
				}
			}
		}
	}
	for j, a := range p.Schema {
		var within, between []stratum
		learned := false
		for t, target := range p.targets {
			if target.attribute == j {
				classes, all := p.strata(t, counts, sizes)
				within, between = append(within, classes...), append(between, all)
				learned = learned || slices.ContainsFunc(p.weightsOf(t), func(w float32) bool { return w != 0 })
			}
		}
		repeats := float64(min(len(between), 2))
		if p.Classes == 1 {
			between = nil
		}
		labels = append(labels, judge(a.Name, mannWhitney{within, repeats}, mannWhitney{between, repeats}, learned))
	}
	return labels
}

// strata returns the strata of a target. classes has one for each class, with the probe's scores. In all, a unit's
// score is the target's frequency in the unit's class, which measures guessing from the class alone.
func (p *Probe) strata(target int, counts []count, sizes []float64) (classes []stratum, all stratum) {
	upperEdges := append(edges[:], math.MaxFloat32)
	for k, size := range sizes {
		f := p.frequencies[k*len(p.targets)+target]
		s := stratum{scores: upperEdges, positives: max(size, 1) * float64(f), negatives: max(size, 1) * float64(1-f)}
		for outcome := range outcomes {
			s.counts[outcome] = counts[p.firstBin(k, target, outcome):][:bins]
			all.counts[outcome] = append(all.counts[outcome], total(s.counts[outcome]))
		}
		all.scores, all.positives, all.negatives = append(all.scores, f), all.positives+s.positives, all.negatives+s.negatives
		classes = append(classes, s)
	}
	return classes, all
}

// judge gives a label its verdict. learned says whether the probe found the label in the synthetic images.
func judge(name string, within, between mannWhitney, learned bool) section.Label {
	l := section.Label{Name: name, Verdict: section.TooFewUnits, ByClass: between.auc()}
	if learned {
		l.AUC = within.auc()
	}
	absent := !learned || l.AUC != nil && within.below(weak)
	unexplained, variance := within.labelVariance(), between.labelVariance()
	switch {
	case learned && within.reaches(negligible) && within.aboveChance():
		l.Verdict = section.Carried
	case unexplained < determined*variance, absent && (unexplained < related*variance || between.above(weak)):
		l.Verdict = section.FollowsClass
	case absent:
		l.Verdict = section.NotCarried
	}
	return l
}
