package score

import (
	"math"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/segmenter"
)

const (
	// The most that is held out: usually, where the score would otherwise decide nothing, and where it would decide no label.
	// Source: a choice, since holding out a fraction h costs the other phases as much as keeping (1−h)² of their μ².
	usualHeldOut, maxHeldOut, maxHeldOutForLabels = 0.05, 0.1, 0.15
	// A score should decide a label of rareLabel of the units. If it cannot decide one of commonLabel, labels get no more units.
	rareLabel, commonLabel = 0.05, 0.25
	// The largest standard error of a score's accuracy, by noise and sampling. Source: 75 % is then 2.5 errors above a coin's.
	maxError = 0.1
)

// Recommended returns the score that `init` writes for a folder with so many units in its test split. It takes these if they
// tell about half as much as held-out ones. It returns nil if the units are too few, and for public images. joint is for a site's
// proposal, whose config has no section sites yet.
func Recommended(r *phase.Run, testUnits int, grouped, joint bool) *config.Score {
	classDim, _ := layout(r)
	image := r.Base.Codec().Image
	network := classifier.Spec{Network: classifier.Default(image), Shape: image, Classes: len(r.Classes)}
	if size, err := network.Parameters(); classDim > 0 && (err != nil || size > maxParameters) || r.Spec.Data.Public {
		return nil
	}
	labelled, epsilon := len(r.Attributes) > 0, 0.5
	if labelled {
		epsilon = 2
	}
	c := &config.Score{Parallel: true, Epsilon: phase.TwoDigitsUp(min(r.Spec.Privacy.Epsilon/5, epsilon))}
	n, sigma := float64(r.Spec.Data.NominalSize), inParallel(r).sigma(r)
	c.HeldOut = min(phase.TwoDigitsUp(float64(max(500, 100*len(r.Classes)))/n), usualHeldOut)
	if needed := unitsForALabel(r, sigma); labelled && needed/commonLabel <= maxHeldOutForLabels*n {
		c.HeldOut = max(c.HeldOut, min(phase.TwoDigitsUp(needed/rareLabel/n), maxHeldOutForLabels))
	}

	const aboutHalf = 0.47 // init asks near the threshold, so it should not be a round number
	test, testSigma, wanted := float64(testUnits), sigma, aboutHalf*c.HeldOut*n
	if grouped {
		testSigma = inSequence(c).sigma(r)
	}
	if labelled {
		wanted = min(wanted*unitsForALabel(r, testSigma)/unitsForALabel(r, sigma), n)
	}
	if test >= max(wanted, fewestUnits(r, testSigma)) && test <= plan.SlackNominal*n {
		c.TestImages, c.Parallel = true, !grouped
		return c
	}
	needed := fewestUnits(r, sigma) / n
	if needed > max(c.HeldOut, mostHeldOut(joint)) {
		return nil
	}
	c.HeldOut = max(c.HeldOut, phase.TwoDigitsUp(needed))
	return c
}

// mostHeldOut is less in a joint run, where the units that one site holds out are lost to all.
func mostHeldOut(joint bool) float64 {
	if joint {
		return usualHeldOut
	}
	return maxHeldOut
}

// fewestUnits is how many scored units tell a useful model from a useless one, by its accuracy or by its Dice.
func fewestUnits(r *phase.Run, sigma float64) float64 {
	// The accuracy's variance on n units is 1/(4n) + sigma²/n².
	const sampling, allowed = 0.25, maxError * maxError
	units := (sampling + math.Sqrt(sampling*sampling+4*allowed*sigma*sigma)) / (2 * allowed)
	if r.Regions.Empty() {
		return units
	}
	dice := segmenter.For(r).UnitsNeeded(sigma)
	if classDim, _ := layout(r); classDim == 0 {
		return dice
	}
	return min(units, dice)
}
