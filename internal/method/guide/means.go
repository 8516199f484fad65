package guide

import (
	"slices"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/shrinkage"
)

// minUnits keeps a noised count positive.
const minUnits = 1e-3

// setMeans denoises the released means. Noise that is left in a class's mean shows in all its images, and a
// classifier that learns from these takes it for a mark of the class.
func (t *training) setMeans(s shrinkage.Structure) {
	e := t.estimator()
	pooled, pooledNoise := e.Mean(0, t.classes)
	for k := range t.classes {
		t.counts[k], t.shares[k] = e.Units(k)/float32(t.mechanism.SampleRate()), max(e.Units(k), e.UnitsNoise(), minUnits)
	}
	linalg.Scale(t.shares, 1/linalg.Sum(t.shares))
	differences, noises := slices.Collect(slices.Chunk(t.means, t.dim)), make([]float32, t.classes)
	for k, difference := range differences {
		var mean []float32
		mean, noises[k] = e.Mean(k, k+1)
		linalg.WeightedSum(difference, 1, mean, -1, pooled)
	}
	t.denoiseUnbiased(differences, noises, s)
	s.Denoise([][]float32{pooled}, []float32{pooledNoise})

	restore, between := t.inverseEmphasis(), make([]float32, t.dim)
	linalg.Multiply(t.Pooled, pooled, restore)
	for k, mean := range differences {
		linalg.Multiply(mean, mean, restore)
		linalg.AddMultiplied(between, linalg.Scaled(t.shares[k], mean), mean)
		linalg.AddScaled(mean, 1, t.Pooled)
		t.noise[k] = noises[k] * linalg.Sum(restore) / float32(t.dim)
	}
	if t.stage() == meanStage { // a trained classifier keeps its inputs
		copy(t.Relevance, between)
		t.setRelevance()
	}
}

func (t *training) inverseEmphasis() []float32 {
	inverse := slices.Clone(t.emphasis)
	if t.RawMetric {
		linalg.Multiply(inverse, t.gains, t.emphasis)
		return inverse
	}
	for j, v := range inverse {
		inverse[j] = 1 / v
	}
	return inverse
}

// setRelevance turns the features' variances between the classes into the weights of the classifier's inputs. A
// variance from few classes is uncertain, so it is averaged with its block's mean variance, which counts as
// priorClasses classes.
func (t *training) setRelevance() {
	const priorClasses = 3
	own := float32(t.classes-1) / float32(t.classes-1+priorClasses)
	t.Structure().Equalise(t.Relevance)
	for _, b := range t.Blocks {
		block := t.Relevance[b.From:b.To]
		mean := linalg.Sum(block) / float32(len(block))
		for j, v := range block {
			block[j] = linalg.Sqrt(linalg.Sqrt(float32(own*v)+float32((1-own)*mean)+1e-12) / b.Weight())
		}
	}
}

// denoiseUnbiased denoises each class's difference d from the pooled mean, and multiplies the result d̂ by (‖d‖² −
// dim·σ²) / ‖d̂‖², within 1 and maxStretch. Shrinkage alone would draw the classes together, which does more harm than
// noise.
func (t *training) denoiseUnbiased(differences [][]float32, noises []float32, s shrinkage.Structure) {
	const maxStretch = 2
	var pooled float32 // the variance of the pooled mean's noise
	for k, noise := range noises {
		pooled += float32(t.shares[k] * t.shares[k] * noise * noise)
	}
	signals := make([]float32, len(noises))
	for k, d := range differences {
		variance := float32((1-float32(2*t.shares[k]))*noises[k]*noises[k]) + pooled
		signals[k] = linalg.Inner(d, d) - float32(float32(len(d))*variance)
	}
	s.Denoise(differences, noises)
	for k, d := range differences {
		linalg.Scale(d, min(max(signals[k]/(linalg.Inner(d, d)+1e-20), 1), maxStretch))
	}
}
