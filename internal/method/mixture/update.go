package mixture

import (
	"slices"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/shrinkage"
	"github.com/dploda/dploda/internal/method/mixture/blob"
	"github.com/dploda/dploda/internal/method/mixture/finding"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/clipped"
)

// Update implements phase.Estimator.
func (f *fit) Update(step int, sum []float32) error {
	if err := phase.CheckStep(f.mechanism, int(f.step), step, sum); err != nil {
		return err
	}
	s, e := f.steps[step], f.estimator()
	e.Add(sum)
	if s.stage == blobStage { // most descriptions may be zero, which would shrink the radius
		e.Radius = blob.DescriptionRadius
	}
	if f.step++; !s.last || int(f.step) == len(f.steps) { // Encode takes the last means
		return nil
	}
	switch s.stage {
	case centreStage, templateStage:
		f.setTemplates(e)
	case deviationStage:
		f.orderTerms(e)
	case principalStage:
		f.seedCentroids(e)
	case clusterStage:
		f.moveCentroids(e)
	case componentStage:
		f.setComponents(e)
	case offsetStage:
		f.setShares(e)
		f.setOffsets(e)
		if err := f.effects.SetDesign(f.coordinator); err != nil {
			return err
		}
	case detectorStage:
		f.search.MoveDetectors(e.Mean(0, 1))
	case findingStage:
		f.search.SetFindings(e)
	case blobCountStage:
		f.blobs.SetDetectors(e)
	case blobStage:
		f.blobs.SetModel(e)
	case effectStage:
		f.setEffects(e)
	case covarianceStage:
		f.setAxes(e)
	}
	if next := f.stage(); next != s.stage || next == clusterStage { // a smaller radius would hide a far minority
		e.Radius = f.firstRadius(next)
	}
	e.Reset(e.Radius)
	return nil
}

// firstRadius guesses a stage's clipping radius, which its steps then adjust.
func (f *fit) firstRadius(s stage) float32 {
	switch s {
	case principalStage, covarianceStage:
		return f.norm * f.norm * f.varyingShare
	case clusterStage:
		return linalg.Sqrt(linalg.Sum(f.variances[:f.latent()]) + 1e-8)
	case detectorStage:
		return finding.DetectionRadius
	case findingStage:
		return finding.Radius
	case blobCountStage:
		return blob.CountRadius(f.image())
	case blobStage:
		return blob.DescriptionRadius
	case localStage:
		return linalg.Sum(f.variances[:f.Local]) + 1e-8
	case templateStage, deviationStage:
		return f.totals.Radius
	}
	return f.norm
}

// bands returns the ends of runs that divide n values: 16, 32, 64, …, n.
func bands(n int) (ends []int) {
	for end := 16; end < n; end *= 2 {
		ends = append(ends, end)
	}
	return append(ends, n)
}

// denoise shrinks codes in place, band by band. noises are the standard deviations of their terms after the gains.
func (f *fit) denoise(codes [][]float32, noises []float32) {
	ordered := make([][]float32, len(codes))
	for i, code := range codes {
		linalg.Multiply(code, code, f.gains)
		ordered[i] = gather(code, f.order)
	}
	shrinkage.Structure{Ends: bands(f.terms)}.Denoise(ordered, noises)
	for i, code := range codes {
		scatter(code, f.order, ordered[i])
		f.removeGains(code)
	}
}

func (f *fit) removeGains(code []float32) {
	for i, gain := range f.gains {
		code[i] /= gain
	}
}

// refine improves the code of each group, which is relative to centre, by the group's mean residual r, and returns the
// new centre:
//
//	c = code + r
//	m = Σ c/σ / Σ 1/σ, the mean over all groups' units
//	code = denoise(c − m)
//	new centre = denoise(centre + m)
//
// It denoises c and not r alone, since the codes so far have more noise than the residuals.
func (f *fit) refine(codes [][]float32, centre []float32, e clipped.Means) []float32 {
	pooled, noises, precision := make([]float32, f.terms), make([]float32, e.Groups), float32(0)
	for g, code := range codes {
		residual, noise := e.Mean(g, g+1)
		f.removeGains(residual)
		linalg.AddScaled(code, 1, residual[:f.terms])
		noises[g] = noise
		linalg.AddScaled(pooled, 1/(noise+1e-12), code) // in proportion to its units
		precision += 1 / (noise + 1e-12)
	}
	linalg.Scale(pooled, 1/precision)
	for _, code := range codes {
		linalg.AddScaled(code, -1, pooled)
	}
	f.denoise(codes, noises)
	linalg.AddScaled(pooled, 1, centre)
	f.denoise([][]float32{pooled}, []float32{linalg.Sqrt(float32(e.Groups)) / precision})
	return pooled
}

// setTemplates refines the centre and the classes' templates, and sets every component's mean to the centre.
func (f *fit) setTemplates(e clipped.Means) {
	offsets := rows(f.offsets, f.terms)
	copy(f.centre, f.refine(offsets[:e.Groups], f.centre, e))
	copy(f.means, slices.Repeat(f.centre, f.Components))
	linalg.WeightedSum(f.templates, 1, f.offsets, 1, slices.Repeat(f.centre, f.Classes))
}

// orderTerms sorts the terms by their mean absolute deviations, and sets the gains so that each block has its weight in
// a sum.
func (f *fit) orderTerms(e clipped.Means) {
	const maxGain, rankWeight = 4, 16
	deviations, noise := e.Mean(0, 1)
	var before, after, weights float32
	variances := make([]float32, len(f.blocks))
	for i, b := range f.blocks {
		smooth(b.of(deviations), noise)
		variances[i] = linalg.Inner(b.of(deviations), b.of(deviations)) + 1e-12
		before, weights = before+variances[i], weights+b.weight
		for j := range b.terms { // the public order holds where noise explains the differences
			b.of(deviations)[j] += rankWeight * noise / linalg.Sqrt(linalg.Sqrt(float32(1+j)))
		}
	}
	for i, b := range f.blocks {
		gain := min(max(linalg.Sqrt(b.weight/weights*before/variances[i]), 1.0/maxGain), maxGain)
		linalg.Fill(b.of(f.gains), gain)
		after += float32(gain * gain * variances[i])
	}
	linalg.Multiply(deviations, deviations, f.gains)
	copy(f.order, floatsOf(argsort(linalg.Scaled(-1, deviations))))
	varying := gather(deviations, f.varying)
	f.norm, f.varyingShare = e.Radius/margin*linalg.Sqrt(after/before), (linalg.Inner(varying, varying)+1e-12)/(linalg.Inner(deviations, deviations)+1e-12)
}

// smooth denoises values that fall slowly: it shrinks each run of them toward the run's mean by the James–Stein rule.
// The runs grow by half each time.
func smooth(values []float32, noise float32) {
	for from := 0; from < len(values); from += from/2 + 8 {
		run := values[from:min(from+from/2+8, len(values))]
		linalg.JamesStein(run, slices.Repeat([]float32{linalg.Sum(run) / float32(len(run))}, len(run)), noise)
	}
}

// setComponents refines the components' means. It moves a component whose number of units is within the noise to the
// centre, so that a share that is only noise draws no image from a mean that is only noise.
func (f *fit) setComponents(e clipped.Means) {
	means := rows(f.means, f.terms)
	centre := f.refine(means, make([]float32, f.terms), e)
	for k, mean := range means {
		doubt := min(2*e.UnitsNoise()/max(e.Units(k), 1e-6), 1)
		linalg.WeightedSum(mean, 1-float32(doubt*doubt), mean, 1, centre)
	}
}

// setOffsets refines the classes' offsets, and moves their common part into the components' means.
func (f *fit) setOffsets(e clipped.Means) {
	shift := f.refine(rows(f.offsets, f.terms), f.centre, e)
	linalg.AddScaled(shift, -1, f.centre)
	linalg.AddScaled(f.means, 1, slices.Repeat(shift, f.Components))
}

func (f *fit) setEffects(e clipped.Means) {
	mean, noise := e.Mean(0, 1)
	width := f.terms + f.Components
	for _, products := range rows(mean[:len(f.effects.Weights)], width) {
		copy(products, gather(products, f.order))
	}
	f.effects.Solve(mean, noise, f.norm, shrinkage.Structure{Ends: append(bands(f.terms), width)})
	for _, effect := range rows(f.effects.Weights, width) {
		scatter(effect, f.order, slices.Clone(effect))
		f.removeGains(effect)
		linalg.Scale(effect[f.terms:], 1/f.membershipWeight())
	}
}
