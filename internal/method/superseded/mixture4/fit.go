package mixture4

import (
	"math"
	"slices"
	"sync"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/method/mixture/layout"
	"github.com/dploda/dploda/internal/method/mixture/pose"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/internal/numeric/shrinkage"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/clipped"
)

// A stage is some steps that estimate the same means.
type stage struct {
	kind kind
	end  int // the step after its last
}

type kind int

const (
	templateStage   kind = iota // each class's mean, to which its images are then registered
	meanStage                   // each component's mean: an iteration of k-means
	covarianceStage             // each component's second moments
)

// steps is the number of noised sums.
const steps = 20

func (s spec) stages() []stage {
	stages := []stage{{templateStage, 1}, {templateStage, 3}}
	for end := 4; end <= 8 && s.Components > 1; end++ {
		stages = append(stages, stage{meanStage, end})
	}
	return append(stages, stage{meanStage, 13}, stage{covarianceStage, steps})
}

func (s spec) dim() int { return clipped.Dim(s.total(), max(s.Features, linalg.Triangle(s.Varying))) }

const (
	firstContrast, firstRadius = 0.3, 0.3 // guesses, for the first step
	// margin is the clipping radius over a typical norm.
	margin = 1.1
	// inflation makes up for the variance that clipping and shrinkage lose.
	inflation = 1.4
	// splitFeatures are those along which a class is first divided.
	splitFeatures = 32
	// maxImages of a unit take part in a step.
	maxImages = 64
)

// fit is a mixture under way. It implements phase.Estimator.
type fit struct {
	*Model
	phase.Fields
	mechanism plan.Mechanism
	stages    []stage
	residuals sync.Pool // of *[]float32, scratch for contribute

	step      int32
	templates []float32 // [class][pixel of a thumbnail]
	totals    clipped.Totals
}

func newFit(s spec, m plan.Mechanism) *fit {
	f := &fit{
		Model: newModel(s), mechanism: m, stages: s.stages(), templates: make([]float32, s.Classes*pose.ThumbnailArea),
		totals: clipped.Totals{Radius: firstRadius, Rows: make([]float32, s.dim())},
	}
	for k := range s.total() {
		f.mean(k)[f.C] = f.Weights[f.C] * linalg.Log(firstContrast)
	}
	f.residuals.New = func() any { return new(make([]float32, f.Features)) }
	f.Fields = append(f.totals.Fields(), &f.step, f.templates, f.means)
	return f
}

// stage is that of the next step, or else the last.
func (f *fit) stage() stage {
	return f.stages[slices.IndexFunc(f.stages, func(s stage) bool { return s.end > min(int(f.step), steps-1) })]
}

func (f *fit) estimator(k kind) clipped.Means {
	m := clipped.Means{Groups: f.total(), Width: f.Features, Sigma: float32(phase.Sigma(f.mechanism)), Margin: margin, Totals: &f.totals}
	switch k {
	case templateStage:
		m.Groups = f.Classes
	case covarianceStage:
		m.Width = linalg.Triangle(f.Varying)
	}
	return m
}

func (f *fit) template(class int) []float32 {
	return f.templates[class*pose.ThumbnailArea:][:pose.ThumbnailArea]
}

// broadcast is all of the state that contribute and features read.
func (f *fit) broadcast() phase.Fields {
	return phase.Fields{&f.step, &f.totals.Radius, f.templates, f.means}
}

// contribute writes a unit's part of the next sum. Goroutines may share a fit for it.
func (f *fit) contribute(dst []float32, images []uint32, touch func(from, to int), observe func(image int) (features []float32, class int)) {
	pooled := f.residuals.Get().(*[]float32)
	defer f.residuals.Put(pooled)
	kind, residual := f.stage().kind, *pooled
	defer clear(residual)
	f.estimator(kind).Contribute(dst, phase.Subsample(images, maxImages, int(f.step)), touch, func(image int, row func(int) []float32) {
		features, class := observe(image)
		k := f.nearest(features, class, residual[:f.Varying])
		linalg.WeightedSum(residual, 1, features, -1, f.mean(k))
		switch kind {
		case templateStage:
			linalg.AddScaled(row(class), 1, residual)
		case meanStage:
			linalg.AddScaled(row(k), 1, residual)
		case covarianceStage:
			linalg.AddOuter(row(k), residual[:f.Varying])
		}
	})
}

// poseTemplates are the classes', until the state changes.
func (f *fit) poseTemplates() (templates []*pose.Template) {
	for class := range f.Classes {
		templates = append(templates, pose.NewTemplate(f.template(class)))
	}
	return templates
}

// nearest is the component of a class that features belong to.
func (f *fit) nearest(features []float32, class int, scratch []float32) (best int) {
	least := float32(math.Inf(1))
	for k := class * f.Components; k < (class+1)*f.Components; k++ {
		linalg.WeightedSum(scratch, 1, features[:f.Varying], -1, f.mean(k)[:f.Varying])
		if distance := linalg.Inner(scratch, scratch); distance < least {
			best, least = k, distance
		}
	}
	return best
}

// Update implements phase.Estimator.
func (f *fit) Update(step int, sum []float32) error {
	if err := phase.CheckStep(f.mechanism, int(f.step), step, sum); err != nil {
		return err
	}
	s := f.stage()
	e := f.estimator(s.kind)
	e.Add(sum)
	if f.step++; int(f.step) < s.end || s.kind == covarianceStage {
		return nil
	}
	f.updateMeans(e)
	next, radius := f.stage().kind, e.Radius
	if s.kind == templateStage {
		f.updateTemplates()
	}
	if s.kind == templateStage && next == meanStage {
		f.split()
	}
	if next == covarianceStage {
		radius *= radius / 2 // the varying features hold about half of a residual's square
	}
	e.Reset(radius)
	return nil
}

// updateMeans denoises the mean of all images, and each group's difference from it.
func (f *fit) updateMeans(e clipped.Means) {
	stride, pooled, precision := f.total()/e.Groups, make([]float32, f.Features), float32(0)
	means, noises := make([][]float32, e.Groups), make([]float32, e.Groups)
	for g := range means {
		means[g], noises[g] = e.Mean(g, g+1)
		linalg.AddScaled(means[g], 1, f.mean(g*stride))
		weight := 1 / (noises[g] + 1e-12) // in proportion to its units
		linalg.AddScaled(pooled, weight, means[g])
		precision += weight
	}
	linalg.Scale(pooled, 1/precision)
	var bands shrinkage.Structure
	for end := layout.Leading(f.C); end < f.Features; end *= 3 {
		bands.Ends = append(bands.Ends, end)
	}
	bands.Ends = append(bands.Ends, f.Features)
	bands.Denoise([][]float32{pooled}, []float32{linalg.Sqrt(float32(e.Groups)) / precision})
	for _, mean := range means {
		linalg.AddScaled(mean, -1, pooled)
	}
	bands.Denoise(means, noises)
	for k := range f.total() {
		linalg.WeightedSum(f.mean(k), 1, pooled, 1, means[k/stride])
	}
}

func (f *fit) updateTemplates() {
	for class := range f.Classes {
		copy(f.template(class), f.Template(f.mean(class*f.Components)))
	}
}

// split moves a class's equal components slightly apart, so that k-means divides its images.
func (f *fit) split() {
	random, z := draws.New(draws.SeedKey(0, name)).Stream(0, 0, draws.Init), make([]float32, min(splitFeatures, f.Varying))
	for k := range f.total() {
		random.Normals(z)
		linalg.AddScaled(f.mean(k)[:len(z)], 1e-3, z)
	}
}

// Finish implements phase.Finisher. Without a covariance, all samples of a component would be equal.
func (f *fit) Finish() (usable bool) { return f.stage().kind == covarianceStage && f.totals.Steps > 0 }

// Encode implements phase.Estimator. Each covariance is shrunk toward its class's, and that toward the pooled one.
func (f *fit) Encode() ([]byte, error) {
	if !f.Finish() {
		return f.Model.Encode()
	}
	e, m, d := f.estimator(covarianceStage), newModel(f.spec), f.Varying
	pooled := func(from, n int, prior []float32) []float32 {
		moments, noise := e.Mean(from, from+n)
		return shrinkNested(linalg.Unpack(moments, d), prior, d, f.C+1, noise)
	}
	ofAll := pooled(0, f.total(), diagonal(e, d))
	var wg sync.WaitGroup
	for first := 0; first < f.total(); first += f.Components {
		wg.Go(func() {
			ofClass, shares := pooled(first, f.Components, ofAll), m.shares[first:][:f.Components]
			for i := range shares {
				covariance := ofClass
				if f.Components > 1 {
					covariance = pooled(first+i, 1, ofClass)
				}
				copy(m.factor(first+i), linalg.MapEigenvalues(covariance, d, func(v float32) float32 { return linalg.Sqrt(inflation * max(v, 0)) }))
				shares[i] = max(e.Units(first+i)-e.UnitsNoise(), 1e-3)
			}
			linalg.Scale(shares, 1/linalg.Sum(shares))
		})
	}
	wg.Wait()
	m.means = f.means
	return m.Encode()
}

// shrinkNested shrinks ever larger leading blocks, each toward the result so far. The noise's eigenvalues grow with
// a block's side, and in the whole matrix would hide how little a class varies in colour.
func shrinkNested(estimate, prior []float32, d, first int, noise float32) []float32 {
	prior = slices.Clone(prior)
	for n := first; n < d; n *= 3 {
		var block, priorBlock []float32
		for i := range n {
			block, priorBlock = append(block, estimate[i*d:][:n]...), append(priorBlock, prior[i*d:][:n]...)
		}
		block = linalg.Shrink(block, priorBlock, n, noise)
		for i := range n {
			copy(prior[i*d:], block[i*n:][:n])
		}
	}
	return linalg.Shrink(estimate, prior, d, noise)
}

// diagonal is the pooled covariance without its correlations, which has far less noise.
func diagonal(e clipped.Means, d int) []float32 {
	moments, noise := e.Mean(0, e.Groups)
	full, covariance := linalg.Unpack(moments, d), make([]float32, d*d)
	for i := range d {
		covariance[i*d+i] = max(full[i*d+i]-noise, 0)
	}
	return covariance
}
