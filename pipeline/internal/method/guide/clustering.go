package guide

import (
	"slices"

	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/model/draws"
	"github.com/dploda/dploda/pipeline/internal/phase/clipped"
)

// A class with two looks would blend if all its images were steered to one mean. So the second half of the means' steps
// sum by component, and are a k-means within each class. It is spherical, around the class's mean: noise
// hides how far a component lies from there, but hardly in which direction.

// componentsFor takes a class's units over the noise of all steps together.
func componentsFor(signal float64) int {
	const minSignal = 600 // below it, not even two unrelated looks are distinct
	if signal < minSignal {
		return 0
	}
	return 2
}

// A class's components are distinct if the variance between them is at least minSpread of a typical image's squared norm,
// and minSignalToNoise times their noise's. Other components would add little but noise.
const minSpread, minSignalToNoise = 0.1, 2

// clustering is the state of k-means. An image's component has the greatest bias + direction·features.
type clustering struct {
	clipped.Totals
	// It begins at step from. The sums before step burnIn only move the components.
	from, burnIn int
	abandoned    bool      // after the burn-in no class had distinct components
	directions   []float32 // [class][component][feature]
	biases       []float32 // [class][component]
}

func (t *training) initClustering() {
	c, end := &t.clustering, t.ends[meanStage]
	if c.from = end; t.components == 0 {
		return
	}
	c.from = end - (end-t.ends[deviationStage])/2
	c.burnIn = c.from + (end-c.from)/3
	c.Rows, c.directions, c.biases = make([]float32, t.sumDim()), make([]float32, len(t.offsets)), make([]float32, len(t.proportions))
}

// clusters reports that the next step sums by component.
func (t *training) clusters() bool {
	return t.stage() == meanStage && int(t.step) >= t.clustering.from && !t.clustering.abandoned
}

func (t *training) direction(k int) []float32 { return t.clustering.directions[k*t.dim:][:t.dim] }

func (t *training) componentEstimator() clipped.Means {
	e := t.estimator()
	e.Groups, e.Totals = t.classes*t.components, &t.clustering.Totals
	return e
}

func (t *training) contributeByComponent(dst []float32, images []uint32, touch func(from, to int), r *reader) {
	e, scores := t.estimator(), make([]float32, t.components)
	e.Groups *= t.components
	e.Contribute(dst, images, touch, func(i int, row func(int) []float32) {
		first, features := r.label(i)*t.components, r.cached(i)
		linalg.Multiply(features, features, t.emphasis)
		for k := range scores {
			scores[k] = t.clustering.biases[first+k] + linalg.Inner(t.direction(first+k), features)
		}
		linalg.AddScaled(row(first+argmax(scores)), 1, features)
	})
}

// split starts k-means. All classes get the same random directions, so that their components come to resemble each other.
func (t *training) split() {
	for class := range slices.Chunk(t.clustering.directions, t.components*t.dim) {
		draws.New(draws.SeedKey(0, name)).Stream(1, 0, draws.Init).Normals(class)
	}
	t.normaliseDirections()
}

// normaliseDirections also centres them on their class's mean.
func (t *training) normaliseDirections() {
	for k := range t.clustering.biases {
		class, direction := k/t.components, t.direction(k)
		mean, _ := t.estimator().Mean(class, class+1)
		linalg.Scale(direction, 1/linalg.Norm(direction))
		t.clustering.biases[k] = -linalg.Inner(direction, mean)
	}
}

// cluster takes a sum by component, which counts toward the classes' means too.
func (t *training) cluster(sum []float32) {
	c, step := &t.clustering, int(t.step)
	if step <= c.burnIn {
		c.Reset(0)
	}
	c.Radius = t.totals.Radius
	t.componentEstimator().Add(sum)
	t.estimator().AddDivided(sum, t.components)
	c.abandoned = step == c.burnIn
	for class := range t.classes {
		estimate := t.estimateComponents(class)
		copy(c.directions[class*t.components*t.dim:], slices.Concat(estimate.offsets...))
		if t.distinct(estimate, t.ends[meanStage]-c.burnIn) {
			c.abandoned = false
		}
	}
	t.normaliseDirections()
}

// noisyComponents are those of one class, of emphasised features.
type noisyComponents struct {
	offsets             [][]float32
	noises, proportions []float32
}

func (t *training) estimateComponents(class int) (c noisyComponents) {
	e, first := t.componentEstimator(), class*t.components
	pooled, _ := e.Mean(first, first+t.components)
	for k := first; k < first+t.components; k++ {
		mean, noise := e.Mean(k, k+1)
		linalg.AddScaled(mean, -1, pooled)
		c.offsets, c.noises, c.proportions = append(c.offsets, mean), append(c.noises, noise), append(c.proportions, max(e.Units(k), minUnits))
	}
	linalg.Scale(c.proportions, 1/linalg.Sum(c.proportions))
	return c
}

// distinct is for the noise that is left after so many sums.
func (t *training) distinct(c noisyComponents, sums int) bool {
	var total, noise float32
	for k, p := range c.proportions {
		total += float32(p * linalg.Inner(c.offsets[k], c.offsets[k]))
		noise += float32(p * (1 - p) * c.noises[k] * c.noises[k] * float32(t.dim))
	}
	typical := t.totals.Radius / t.margin
	return total-noise > max(minSpread*typical*typical, minSignalToNoise*noise*t.clustering.Steps/float32(sums))
}

// setComponents denoises those that are distinct. The other classes' offsets and proportions stay zero.
func (t *training) setComponents(restore []float32) {
	if t.clustering.Steps == 0 || t.clustering.abandoned {
		return
	}
	var offsets [][]float32
	var noises []float32
	for class := range t.classes {
		c := t.estimateComponents(class)
		if !t.distinct(c, int(t.clustering.Steps)) {
			continue
		}
		copy(t.proportions[class*t.components:], c.proportions)
		for k, offset := range c.offsets {
			copy(t.offset(class, k), offset)
			offsets, noises = append(offsets, t.offset(class, k)), append(noises, c.noises[k])
		}
	}
	if offsets == nil {
		return
	}
	t.Structure().Denoise(offsets, noises)
	for _, offset := range offsets {
		linalg.Multiply(offset, offset, restore)
	}
}
