package region

import (
	"errors"
	"slices"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/shrinkage"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/clipped"
)

// Source: trials on the sets of tools/pairs.py.
const (
	margin       = 1.1 // the clipping radius over a typical norm
	minDeviation = 0.005
)

// fit is a model under way. It implements phase.Estimator.
type fit struct {
	*model
	phase.Fields
	mechanism   plan.Mechanism
	fraction    float64 // of the units, which is read
	steps       []step
	coordinator *phase.Coordinator // nil on a worker

	step   int32
	totals clipped.Totals
}

func newFit(s settings, m plan.Mechanism, fraction float64) *fit {
	f := &fit{model: newModel(s), mechanism: m, fraction: fraction, steps: s.schedule()}
	f.totals = clipped.Totals{Radius: f.firstRadius(primaryStage), Rows: make([]float32, f.sumDim())}
	f.Fields = slices.Concat(f.broadcast(), f.totals.Fields(), phase.Fields{f.units, f.others, f.loadings, f.factors, f.effects.Weights})
	return f
}

// broadcast is all of the state that workers read.
func (f *fit) broadcast() phase.Fields {
	return phase.Fields{&f.step, &f.totals.Radius, f.primaries, f.effects.Means, f.effects.Basis, f.means, f.deviations, f.layouts.centre, f.layouts.axes, f.features}
}

// stage returns the stage of the next step or, after the end, of the last step.
func (f *fit) stage() stage { return f.steps[min(int(f.step), len(f.steps)-1)].stage }

func (f *fit) estimator() clipped.Means {
	groups, width := f.sumLayout(f.stage())
	return clipped.Means{Groups: groups, Width: width, Sigma: float32(phase.Sigma(f.mechanism)), Margin: margin, Totals: &f.totals}
}

// firstRadius guesses a stage's clipping radius, which the steps of the later stages then adjust.
func (f *fit) firstRadius(s stage) float32 {
	switch s {
	case countStage:
		return linalg.Sqrt(float32(min(len(f.Kinds), 4)))
	case covarianceStage:
		return linalg.Sqrt(frameTerms * (frameTerms + layoutTerms))
	case featureStage:
		return 0.5 * linalg.Sqrt(float32(f.dim))
	}
	return 1
}

// Update implements phase.Estimator.
func (f *fit) Update(step int, sum []float32) (err error) {
	if err := phase.CheckStep(f.mechanism, int(f.step), step, sum); err != nil {
		return err
	}
	s, e := f.steps[step], f.estimator()
	if e.Add(sum); s.stage == primaryStage || s.stage == countStage { // clipping would change the frequencies
		e.Radius = f.firstRadius(s.stage)
	}
	if f.step++; !s.last {
		return nil
	}
	switch s.stage {
	case primaryStage:
		f.setPrimaries(e)
		err = errors.Join(f.effects.SetDesign(f.coordinator), f.layouts.fit(f.coordinator, f.settings))
	case effectStage:
		mean, noise := e.Mean(0, 1)
		f.effects.Solve(mean, noise, 1, shrinkage.Structure{Ends: []int{len(f.Kinds) + 1}})
	case countStage:
		f.setOthers(e)
	case codeStage:
		f.setMeans(e)
	case deviationStage:
		f.setDeviations(e)
	case covarianceStage:
		f.setCovariances(e)
	case featureStage:
		f.setFeatures(e)
	}
	if next := f.stage(); next != s.stage && next != deviationStage {
		e.Radius = f.firstRadius(next)
	}
	e.Reset(e.Radius)
	return err
}

// Finish implements phase.Finisher. Without features, nothing would show within a mask.
func (f *fit) Finish() (usable bool) {
	if f.stage() == featureStage && f.totals.Steps > 0 {
		f.setFeatures(f.estimator())
		f.totals.Reset(f.totals.Radius)
	}
	return linalg.Inner(f.features, f.features) > 0
}

// dropNoise sets the frequencies to zero that noise could explain.
func dropNoise(frequencies []float32, noise float32) {
	for i, p := range frequencies {
		if p < 2*noise {
			frequencies[i] = 0
		}
	}
}

// setPrimaries gives a class that shows nothing above the noise the frequencies of all classes.
func (f *fit) setPrimaries(e clipped.Means) {
	read := float32(f.fraction * f.mechanism.SampleRate())
	f.units[f.Classes] = e.UnitsNoise() / read
	for class, own := range rows(f.primaries, e.Width) {
		f.units[class] = max(e.Units(class), 0) / read
		for _, classes := range [][2]int{{0, e.Groups}, {class, class + 1}} {
			p, noise := e.Mean(classes[0], classes[1])
			if dropNoise(p, noise); linalg.Sum(p) > 0 {
				copy(own, linalg.Scaled(1/linalg.Sum(p), p))
			}
		}
	}
}

func (f *fit) setOthers(e clipped.Means) {
	for primary, own := range rows(f.others, e.Width) {
		p, noise := e.Mean(primary, primary+1)
		dropNoise(p, float32(1.25*noise)) // most bins are empty
		for histogram := range slices.Chunk(p, bins) {
			linalg.Scale(histogram, 1/max(linalg.Sum(histogram), 1))
		}
		copy(own, p)
	}
}

// garrote is the part of a difference that stands out of noise (Breiman 1995). Unlike James and Stein's rule, it keeps a few
// large differences among many small ones.
func garrote(difference, noise float32) float32 {
	return max(1-2*noise*noise/(float32(difference*difference)+1e-20), 0)
}

// shrink moves a code toward a prior, from which its terms are expected to differ by half their typical deviations, or rarely by far more.
func shrink(code, prior []float32, noise float32) []float32 {
	for i, deviation := range typical() {
		d, variance := code[i]-prior[i], float32(deviation*deviation/4)
		code[i] = prior[i] + float32(d*max(garrote(d, noise), variance/(variance+float32(noise*noise))))
	}
	return code
}

// shrinkGroups returns each group's mean plus what it was centred on. It is shrunk toward that of all groups, and that toward a prior.
func shrinkGroups(e clipped.Means, centres, prior []float32) []float32 {
	pooled, noises, precision := make([]float32, codeTerms), make([]float32, e.Groups), float32(0)
	means := rows(slices.Clone(centres), codeTerms)
	for g, mean := range means {
		residual, noise := e.Mean(g, g+1)
		linalg.AddScaled(mean, 1, residual)
		weight := 1 / (float32(noise*noise) + 1e-12)
		linalg.AddScaled(pooled, weight, mean)
		noises[g], precision = noise, precision+weight
	}
	pooled = shrink(linalg.Scaled(1/precision, pooled), prior, 1/linalg.Sqrt(precision))
	for g, mean := range means {
		shrink(mean, pooled, 1.5*noises[g]) // most groups are small or empty
	}
	return slices.Concat(means...)
}

func (f *fit) setMeans(e clipped.Means) {
	copy(f.means, shrinkGroups(e, f.means, make([]float32, codeTerms)))
}

func (f *fit) setDeviations(e clipped.Means) {
	const ofNormal = 1.25 // its standard deviation over its mean absolute value
	for i, v := range shrinkGroups(e, make([]float32, len(f.means)), linalg.Scaled(1/ofNormal, typical())) {
		f.deviations[i] = max(ofNormal*v, minDeviation, f.deviations[i]/10)
	}
}

// setCovariances shrinks each group's toward the pooled one, and that toward independent terms.
func (f *fit) setCovariances(e clipped.Means) {
	const n, minVariance = frameTerms, 0.03
	pooled, noise := e.Mean(0, e.Groups)
	prior := linalg.Shrink(linalg.Unpack(pooled, n), identity(n), n, noise)
	for g := range e.Groups {
		moments, noise := e.Mean(g, g+1)
		covariance, loadings := prior, row(f.loadings, g, layoutTerms*n)
		if e.Units(g) > 4*e.UnitsNoise() {
			covariance = linalg.Shrink(linalg.Unpack(moments, n), prior, n, noise)
			for i, v := range moments[linalg.Triangle(n):] {
				loadings[i] = v * garrote(v, float32(1.5*noise)) / (1 + float32(4*noise*noise)) // most are near 0, and all below 1
			}
		}
		residual := slices.Clone(covariance)
		for loading := range slices.Chunk(loadings, n) {
			for i, v := range loading {
				linalg.AddScaled(row(residual, i, n), -v, loading)
			}
		}
		copy(row(f.factors, g, n*n), linalg.MapEigenvalues(residual, n, func(v float32) float32 { return linalg.Sqrt(max(v, minVariance)) }))
	}
}

// setFeatures shrinks the outsides toward their mean, and the contrasts toward zero. It then restores the contrasts' lengths,
// or regions would be fainter than the real ones.
func (f *fit) setFeatures(e clipped.Means) {
	const maxStretch = 2
	var s shrinkage.Structure
	for _, m := range f.maps {
		for layer := range m.layers {
			s.Ends = append(s.Ends, m.at+(layer+1)*m.width)
		}
	}
	var byZone [zones][][]float32
	pooled, noises, precision := make([]float32, f.dim), make([]float32, e.Groups), float32(0)
	for g, own := range rows(f.features, e.Width) {
		residual, noise := e.Mean(g, g+1)
		linalg.AddScaled(own, 1, residual)
		for zone := range byZone {
			byZone[zone] = append(byZone[zone], row(own, zone, f.dim))
		}
		weight := 1 / (float32(noise*noise) + 1e-12)
		linalg.AddScaled(pooled, weight, own[:f.dim])
		noises[g], precision = noise, precision+weight
	}
	linalg.Scale(pooled, 1/precision)
	centre := slices.Clone(pooled) // of the next sums, which its noise would lengthen
	s.Denoise([][]float32{centre}, []float32{1 / linalg.Sqrt(precision)})
	for zone, means := range byZone {
		signals := make([]float32, e.Groups)
		for g, mean := range means {
			if zone == outside {
				linalg.AddScaled(mean, -1, pooled)
			}
			signals[g] = linalg.Inner(mean, mean) - float32(float32(f.dim)*noises[g]*noises[g])
		}
		s.Denoise(means, noises)
		for g, mean := range means {
			if zone == outside {
				linalg.AddScaled(mean, 1, centre)
			} else if int(f.step) == len(f.steps) {
				linalg.Scale(mean, min(linalg.Sqrt(max(signals[g]/(linalg.Inner(mean, mean)+1e-12), 1)), maxStretch))
			}
		}
	}
	clear(f.features[(len(f.Kinds)*zones+inside)*f.dim:])
}
