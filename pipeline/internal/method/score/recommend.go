package score

import (
	"math"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/model/classifier"
	"github.com/dploda/dploda/pipeline/internal/phase"
)

const (
	// Holding out a fraction h costs the other phases as much as keeping (1−h)² of their μ² would.
	maxHeldOut, maxHeldOutForLabels = 0.05, 0.15
	// A score should decide a label of rareLabel of the units. If it cannot decide one of commonLabel, labels get no more units.
	rareLabel, commonLabel = 0.05, 0.25
	// maxError is that of an accuracy, by noise and sampling.
	maxError = 0.08
)

// Recommended returns the score that `init` writes for a folder with so many units in its test split. It takes these if they
// tell about half as much as held-out ones. It returns nil if the units are too few, and for public images.
func Recommended(r *phase.Run, testUnits int, grouped bool) *config.Score {
	classDim, _ := layout(r)
	network := classifier.Spec{Network: classifier.CNN, Shape: r.Base.Codec().Image, Classes: len(r.Classes)}
	if size, err := network.Parameters(); classDim > 0 && (err != nil || size > maxParameters) || r.Spec.Data.Public {
		return nil
	}
	labelled, epsilon := len(r.Attributes) > 0, 0.5
	if labelled {
		epsilon = 2
	}
	c := &config.Score{Parallel: true, Epsilon: phase.TwoDigitsUp(min(r.Spec.Privacy.Epsilon/5, epsilon))}
	n, sigma := float64(r.Spec.Data.NominalSize), inParallel(r).sigma(r)
	c.HeldOut = min(phase.TwoDigitsUp(float64(max(500, 100*len(r.Classes)))/n), maxHeldOut)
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
	if tells(test, testSigma) && test >= wanted && test <= plan.SlackNominal*n {
		c.TestImages, c.Parallel = true, !grouped
	} else if !tells(c.HeldOut*n, sigma) {
		return nil
	}
	return c
}

// tells reports whether so many units give a useful accuracy.
func tells(units, sigma float64) bool { return math.Sqrt(sigma*sigma+units/4) <= maxError*units }
