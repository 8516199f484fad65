package mixture5

import (
	"slices"

	"github.com/dploda/dploda/internal/method/mixture/finding"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/internal/numeric/shrinkage"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/clipped"
)

const (
	// pixelShare is the variance of the thumbnail's terms over that of the map's.
	pixelShare = 0.35
	// stretch makes up for what denoising takes from the components' differences.
	stretch = 1.15
	// varyingShare guesses how much of a code's square the terms with a covariance hold.
	varyingShare = 0.25
)

// Update implements phase.Estimator.
func (f *fit) Update(step int, sum []float32) error {
	if err := phase.CheckStep(f.mechanism, int(f.step), step, sum); err != nil {
		return err
	}
	s, e := f.stage(), f.estimator()
	e.Add(sum)
	if f.step++; int(f.step) < s.end || s.kind == covarianceStage {
		return nil
	}
	radius := e.Radius // of the next stage
	switch s.kind {
	case centreStage:
		mean, noise := e.Mean(0, 1)
		f.bands().Denoise([][]float32{mean}, []float32{noise})
		linalg.AddScaled(f.centre, 1, mean)
		radius = linalg.Sqrt(max(float32(radius*radius)-linalg.Inner(mean, mean), float32(radius*radius/4)))
	case deviationStage:
		f.norm = radius / margin * f.orderTerms(e.Mean(0, 1))
		radius = 1.5 * varyingShare * f.norm * f.norm
	case principalStage:
		radius = f.seedCentroids(f.covariance(e))
	case clusterStage:
		if f.moveCentroids(e); f.stage().kind == componentStage {
			for k, mean := range f.rows(f.means) {
				linalg.AddRows(mean[:f.Varying], f.centroid(k), f.axes)
			}
			radius = f.norm
		}
	case componentStage:
		f.setComponents(e)
	case offsetStage:
		f.setOffsets(e)
		if err := f.effects.SetDesign(f.coordinator); err != nil {
			return err
		}
	case detectorStage:
		f.search.MoveDetectors(e.Mean(0, 1))
	case findingStage:
		f.search.SetFindings(e)
	case effectStage:
		mean, noise := e.Mean(0, 1)
		f.effects.Solve(mean, noise, f.norm, shrinkage.Structure{Ends: append(f.bands().Ends, f.codeLen()+f.Components)})
	}
	switch next := f.stage().kind; {
	case next == s.kind:
	case next == detectorStage:
		radius = finding.DetectionRadius
	case next == findingStage:
		radius = finding.Radius
	case next == effectStage:
		radius = f.norm
	case next == covarianceStage:
		radius = varyingShare * f.norm * f.norm
	}
	e.Reset(radius)
	return nil
}

// bands are ever longer runs of terms, which vary about alike.
func (f *fit) bands() (s shrinkage.Structure) {
	for end := 16; end < f.codeLen(); end *= 2 {
		s.Ends = append(s.Ends, end)
	}
	s.Ends = append(s.Ends, f.codeLen())
	return s
}

// orderTerms takes their mean absolute deviations, and returns the factor by which the gains lengthen a code.
func (f *fit) orderTerms(deviations []float32, noise float32) float32 {
	const maxGain = 4
	variance := func(d []float32) float32 {
		ofNoise := float32(float32(len(d)) * noise * noise)
		return max(linalg.Inner(d, d)-ofNoise, ofNoise/10, 1e-12)
	}
	pixels, tokens := variance(deviations[:f.pixels]), variance(deviations[f.pixels:])
	gain := min(max(linalg.Sqrt(pixelShare*tokens/pixels), 1.0/maxGain), maxGain)
	linalg.Fill(f.gains[:f.pixels], gain)
	linalg.Multiply(deviations, deviations, f.gains)
	for j, i := range argsort(linalg.Scaled(-1, deviations)) {
		f.order[j] = float32(i)
	}
	return linalg.Sqrt((float32(gain*gain*pixels) + tokens) / (pixels + tokens))
}

// covariance is shrunk toward its diagonal, which has far less noise.
func (f *fit) covariance(e clipped.Means) []float32 {
	moments, noise := e.Mean(0, 1)
	d := f.Varying
	full, diagonal := linalg.Unpack(moments, d), make([]float32, d*d)
	for i := range d {
		diagonal[i*d+i] = max(full[i*d+i]-noise, 0) / 2
	}
	return linalg.Shrink(full, diagonal, d, noise)
}

func (f *fit) random() *draws.Stream {
	return draws.New(draws.SeedKey(0, name)).Stream(uint64(f.step), 0, draws.Init)
}

// seedCentroids starts k-means near the centre, where every centroid gets images. It returns a latent point's typical norm.
func (f *fit) seedCentroids(covariance []float32) float32 {
	const nearCentre = 0.4
	deviations, axes := linalg.Eigen(covariance, f.Varying)
	copy(f.axes, axes)
	for i, variance := range deviations {
		deviations[i] = linalg.Sqrt(max(variance, 1e-8))
	}
	f.random().Normals(f.centroids)
	for k := range f.Components {
		linalg.Multiply(f.centroid(k), f.centroid(k), linalg.Scaled(nearCentre, deviations[:f.latentDim()]))
	}
	return linalg.Norm(deviations[:f.latentDim()])
}

// moveCentroids also lets those with few units, whose means would be noise, split the largest components.
func (f *fit) moveCentroids(e clipped.Means) {
	const few, jitter, lastSplit = 0.45, 0.03, 9
	sizes, random := make([]float32, f.Components), f.random()
	for k := range sizes {
		shift, noise := e.Mean(k, k+1)
		linalg.AddScaled(f.centroid(k), 1, shift)
		sizes[k] = 1 / noise // in proportion to its units
	}
	bySize := argsort(sizes)
	for i, small := range bySize[:f.Components/4] {
		if c := f.centroid(small); f.step <= lastSplit && sizes[small] < few*linalg.Sum(sizes)/float32(f.Components) {
			random.Normals(c)
			linalg.WeightedSum(c, jitter*e.Radius, c, 1, f.centroid(bySize[f.Components-1-i]))
		}
	}
}

// denoised returns each group's mean features, its side values, and their noise.
func (f *fit) denoised(e clipped.Means) (means, sides [][]float32, noises []float32) {
	for g := range e.Groups {
		mean, noise := e.Mean(g, g+1)
		means, sides, noises = append(means, mean[:f.codeLen()]), append(sides, mean[f.codeLen():]), append(noises, noise)
	}
	f.bands().Denoise(means, noises)
	return means, sides, noises
}

func (f *fit) setComponents(e clipped.Means) {
	const maxSpread = 2
	residuals, spreads, _ := f.denoised(e)
	pooled, noise := e.Mean(0, e.Groups)
	for k, mean := range f.rows(f.means) {
		linalg.AddScaled(mean, 1, residuals[k])
		f.spreads[k] = min(max(spreads[k][0]/max(pooled[f.codeLen()], noise), 0.1), maxSpread)
	}
}

// setOffsets drops the shares that noise explains: they would put another class's images under this one's label.
func (f *fit) setOffsets(e clipped.Means) {
	offsets, memberships, noises := f.denoised(e)
	copy(f.offsets, slices.Concat(offsets...))
	for class := range f.search.Shares {
		f.search.Shares[class] = max(e.Units(class), 1)
	}
	linalg.Scale(f.search.Shares, 1/linalg.Sum(f.search.Shares))
	z := significantZ(memberships, noises)
	for class, m := range memberships {
		shares, least := f.shares[class*f.Components:][:f.Components], min(z*noises[class], slices.Max(m))
		for k, v := range m {
			if v >= least {
				shares[k] = max(v, 1e-6)
			}
		}
		linalg.Scale(shares, 1/linalg.Sum(shares))
	}
}

// significantZ is the z-score from which a value of the rows is not taken for noise. It rises as the true values get
// sparser, which keeps the false discovery rate near 2 % (Abramovich, Benjamini, Donoho and Johnstone 2006).
func significantZ(rows [][]float32, noises []float32) float32 {
	const denseZ = 2
	var all, large float32
	for i, row := range rows {
		for _, v := range row {
			if all++; v >= denseZ*noises[i] {
				large++
			}
		}
	}
	return linalg.Sqrt(denseZ*denseZ + float32(2*linalg.Log(all/max(large, 1))))
}

// Finish implements phase.Finisher. Without a covariance, all samples of a component would be equal.
func (f *fit) Finish() (usable bool) { return f.stage().kind == covarianceStage && f.totals.Steps > 0 }

// Encode implements phase.Estimator.
func (f *fit) Encode() ([]byte, error) {
	m, restore, centre := newModel(f.spec), make([]float32, f.codeLen()), make([]float32, f.codeLen())
	for j, at := range f.order {
		i := int(at)
		m.terms[j], restore[j], centre[j] = float32(f.terms[i]), 1/(f.gains[i]*f.weights[i]), f.centre[i]/f.weights[i]
	}
	if m.shares, m.spreads, m.means, m.offsets = f.shares, f.spreads, linalg.Scaled(stretch, f.means), slices.Clone(f.offsets); f.Finish() {
		m.factor = linalg.MapEigenvalues(f.covariance(f.estimator()), f.Varying, func(v float32) float32 { return linalg.Sqrt(max(v, 0)) })
	}
	for _, row := range slices.AppendSeq(append(f.rows(m.means), f.rows(m.offsets)...), slices.Chunk(m.factor, f.Varying)) {
		linalg.Multiply(row, row, restore[:len(row)])
	}
	for _, mean := range f.rows(m.means) {
		linalg.AddScaled(mean, 1, centre)
	}
	m.findings, m.effects.Means, m.effects.Basis = f.search.Findings, f.effects.Means, f.effects.Basis
	copy(m.effects.Weights, f.effects.Weights)
	for row := range slices.Chunk(m.effects.Weights, len(restore)+f.Components) {
		linalg.Multiply(row[:len(restore)], row[:len(restore)], restore)
		linalg.Scale(row[len(restore):], 1/max(membershipWeight*f.norm, 1e-12))
	}
	return Container.Encode(m.spec, m.tensors())
}
