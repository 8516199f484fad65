package guide

import (
	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/logistic"
)

// Source: trials on the sets of tools/suite.py.
const (
	// clipNorm is the norm of an image's gradient from which it is clipped. For a unit it falls with the root of its images.
	clipNorm = 0.5
	// minResidual drops the rows of unlikely classes, so that a step's time hardly grows with their number.
	minResidual = 0.05
	momentum    = 0.85
	// The learning rate lets the noise of all steps add up to about logitNoise in a logit. Beyond
	// maxRate over the units of an average class, the descent would oscillate.
	logitNoise, maxRate = 1.5, 25
	// The rate falls to zero in the last 1/cooldown of the steps, so that oscillations die down.
	cooldown = 4
	// The classifier steers a class if it is right more often than a guess by so many standard deviations.
	// Source: a one-sided test at 2 %.
	knownDeviations = 2
)

// gradient writes a unit's gradient of the log likelihood. It adds log(share) to each class's logit, so that rare
// classes are learnt too (Menon et al. 2021, logit adjustment).
func (t *training) gradient(dst *clip.Vector, images []uint32, r *reader) {
	weight := 1 / linalg.Sqrt(float32(len(images)))
	if t.validates(r, images) {
		t.validate(dst.Block(len(t.Weights), len(t.Weights)+t.classes), images, weight, r)
		return
	}
	// Each of a unit's classes counts alike, so that what all its images share cancels out.
	counts := map[int]int{}
	for _, i := range images {
		counts[r.Data.Label(int(i))]++
	}
	for _, i := range images {
		weight := weight * float32(len(images)) / float32(len(counts)*counts[r.Data.Label(int(i))])
		logits := t.Logits(r.input, r.cached(int(i)))
		for k, share := range t.shares {
			logits[k] += linalg.Log(share)
		}
		residuals := logistic.Residual(logits, r.Data.Label(int(i)))
		linalg.Scale(residuals, 1/max(linalg.Norm(residuals), clipNorm))
		for k, v := range residuals {
			if from, to := k*len(r.input), (k+1)*len(r.input); linalg.Abs(v) > minResidual {
				linalg.AddScaled(dst.Block(from, to), weight*v, r.input)
			}
		}
	}
}

// validate adds weight·([the answer is right] − share of the answered class) to the tally of each image's answer. The
// expected tally of a guess is 0.
func (t *training) validate(tallies []float32, images []uint32, weight float32, r *reader) {
	for _, i := range images {
		answer := argmax(t.Logits(r.input, r.cached(int(i))))
		if tallies[answer] -= float32(weight * t.shares[answer]); answer == r.Data.Label(int(i)) {
			tallies[answer] += weight
		}
	}
}

// batch returns the noised number of units in a step.
func (t *training) batch() float32 {
	return max(linalg.Sum(t.counts)*float32(t.mechanism.SampleRate()), 1)
}

// descend takes a step of gradient ascent with momentum on the log likelihood.
func (t *training) descend(gradient []float32) {
	total, left := float32(t.mechanism.Steps-t.ends[effectStage]), float32(t.mechanism.Steps-int(t.step))
	rate := min(maxRate*float32(t.classes)/t.batch(), logitNoise*(1-momentum)/(t.sigma()*linalg.Sqrt(total)))
	linalg.WeightedSum(t.velocity, momentum, t.velocity, 1, gradient)
	linalg.AddScaled(t.Weights, rate*min(1, cooldown*left/total), t.velocity)
}

// tally adds a step's validation sums to the tallies, and marks the classes that the classifier knows.
func (t *training) tally(sums []float32) {
	linalg.AddScaled(t.tallies, 1, sums)
	steps := float32(int(t.step) + 1 - t.ends[effectStage])
	answers, visits := steps*t.batch()/float32(t.validationEvery*t.classes), max(1, steps*float32(t.mechanism.SampleRate()))
	variances := make([]float32, t.classes)
	for k, share := range t.shares {
		variances[k] = float32(visits*answers*share*(1-share)) + float32(steps*t.sigma()*t.sigma())
	}
	copy(t.known, aboveChance(t.tallies, variances))
}

// aboveChance returns 1 for each class whose tally is significant, and 0 for the others. It then tests the sum of the
// other tallies, which may stand out of the noise where none does alone; if so, all classes get 1. n tallies have n−1
// degrees of freedom.
func aboveChance(tallies, variances []float32) []float32 {
	known, n := make([]float32, len(tallies)), float32(len(tallies))
	var rest, restVariance float32
	for k, tally := range tallies {
		if tally > knownDeviations*linalg.Sqrt(variances[k]) {
			known[k] = 1
		} else {
			rest, restVariance = rest+tally, restVariance+variances[k]
		}
	}
	if rest*linalg.Sqrt(n-1) > knownDeviations*linalg.Sqrt(restVariance*n) {
		linalg.Fill(known, 1)
	}
	return known
}

// skill returns how many more answers than a guess were right in an average step, scaled to a whole batch. It leaves
// out the first step, which has no weights yet.
func (t *training) skill() float32 {
	return linalg.Sum(t.tallies) / float32(max(1, t.mechanism.Steps-t.ends[effectStage]-1)) / float32(t.scale)
}
