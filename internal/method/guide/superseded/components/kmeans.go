package components

import (
	"slices"

	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/internal/numeric/shrinkage"
	"github.com/dploda/dploda/internal/phase/clipped"
)

// A class's components are distinct if the variance between them is at least minSpread of a typical image's squared norm,
// and minSignalToNoise times their noise's. Other components would add little but noise.
const minSpread, minSignalToNoise = 0.1, 2

// minUnits keeps a noised count positive.
const minUnits = 1e-3

// KMeans takes the second half of the steps that estimate the classes' means, and sums by component in them. It is spherical, around
// the class's mean: noise hides how far a component lies from there, but hardly in which direction. Its methods take the classes' estimator.
type KMeans struct {
	Means
	totals clipped.Totals
	// It has the steps [from, end). The sums before step burnIn only move the components.
	from, burnIn, end int
	abandoned         bool // after the burn-in no class had distinct components
	// An image's component has the greatest bias + direction·features.
	directions []float32 // [class][component][feature]
	biases     []float32 // [class][component]
}

// NewKMeans is for class means from the steps [first, end), whose sums have a length of up to sumDim.
func NewKMeans(m Means, first, end, sumDim int) *KMeans {
	from := end - (end-first)/2
	return &KMeans{
		Means: m, totals: clipped.Totals{Rows: make([]float32, sumDim)}, from: from, burnIn: from + (end-from)/3, end: end,
		directions: make([]float32, len(m.Offsets)), biases: make([]float32, len(m.Proportions)),
	}
}

// Fields are its part of a phase.Fields.
func (c *KMeans) Fields() []any {
	return append(c.totals.Fields(), &c.abandoned, c.directions, c.biases)
}

// Broadcast is what the workers read of these in a step.
func (c *KMeans) Broadcast(step int) []any {
	if step < c.from || step >= c.end {
		return nil
	}
	return []any{&c.abandoned, c.directions, c.biases}
}

// Sums reports that a step sums by component.
func (c *KMeans) Sums(step int) bool { return c.from <= step && step < c.end && !c.abandoned }

func (c *KMeans) direction(k int) []float32 { return c.directions[k*c.Dim:][:c.Dim] }

func (c *KMeans) byComponent(e clipped.Means) clipped.Means {
	e.Groups, e.Totals = c.Classes*c.N, &c.totals
	return e
}

// Contribute writes a unit's part of such a sum.
func (c *KMeans) Contribute(e clipped.Means, dst []float32, images []uint32, touch func(from, to int), read func(image int) (class int, features []float32)) {
	scores := make([]float32, c.N)
	e.Groups *= c.N
	e.Contribute(dst, images, touch, func(i int, row func(int) []float32) {
		class, features := read(i)
		for k := range scores {
			scores[k] = c.biases[class*c.N+k] + linalg.Inner(c.direction(class*c.N+k), features)
		}
		linalg.AddScaled(row(class*c.N+argmax(scores)), 1, features)
	})
}

// Add takes the sum of any step of the class means, in the place of the estimator's Add.
func (c *KMeans) Add(e clipped.Means, step int, sum []float32) {
	if c.Sums(step) {
		c.cluster(e, step, sum)
	} else {
		e.Add(sum)
	}
	if step+1 == c.from && c.from < c.end {
		c.split(e)
	}
}

// split starts k-means. All classes get the same random directions, so that their components come to resemble each other.
func (c *KMeans) split(e clipped.Means) {
	for class := range slices.Chunk(c.directions, c.N*c.Dim) {
		draws.New(draws.SeedKey(0, "guide")).Stream(1, 0, draws.Init).Normals(class)
	}
	c.normaliseDirections(e)
}

// normaliseDirections also centres them on their class's mean.
func (c *KMeans) normaliseDirections(e clipped.Means) {
	for k := range c.biases {
		class, direction := k/c.N, c.direction(k)
		mean, _ := e.Mean(class, class+1)
		linalg.Scale(direction, 1/linalg.Norm(direction))
		c.biases[k] = -linalg.Inner(direction, mean)
	}
}

// cluster takes a sum by component, which counts toward the classes' means too.
func (c *KMeans) cluster(e clipped.Means, step int, sum []float32) {
	if step <= c.burnIn {
		c.totals.Reset(0)
	}
	c.totals.Radius = e.Radius
	c.byComponent(e).Add(sum)
	e.AddDivided(sum, c.N)
	c.abandoned = step == c.burnIn
	for class := range c.Classes {
		own := c.estimate(e, class)
		copy(c.directions[class*c.N*c.Dim:], slices.Concat(own.offsets...))
		if c.distinct(e, own, c.end-c.burnIn) {
			c.abandoned = false
		}
	}
	c.normaliseDirections(e)
}

// An estimate is of one class's components, in emphasised features.
type estimate struct {
	offsets             [][]float32
	noises, proportions []float32
}

func (c *KMeans) estimate(e clipped.Means, class int) (own estimate) {
	e, first := c.byComponent(e), class*c.N
	pooled, _ := e.Mean(first, first+c.N)
	for k := first; k < first+c.N; k++ {
		mean, noise := e.Mean(k, k+1)
		linalg.AddScaled(mean, -1, pooled)
		own.offsets, own.noises, own.proportions = append(own.offsets, mean), append(own.noises, noise), append(own.proportions, max(e.Units(k), minUnits))
	}
	linalg.Scale(own.proportions, 1/linalg.Sum(own.proportions))
	return own
}

// distinct is for the noise that is left after so many sums.
func (c *KMeans) distinct(e clipped.Means, own estimate, sums int) bool {
	var total, noise float32
	for k, p := range own.proportions {
		total += float32(p * linalg.Inner(own.offsets[k], own.offsets[k]))
		noise += float32(p * (1 - p) * own.noises[k] * own.noises[k] * float32(c.Dim))
	}
	typical := e.Radius / e.Margin
	return total-noise > max(minSpread*typical*typical, minSignalToNoise*noise*c.totals.Steps/float32(sums))
}

// Finish denoises the Means that are distinct, and multiplies them by restore. The other classes' stay zero.
func (c *KMeans) Finish(e clipped.Means, s shrinkage.Structure, restore []float32) {
	if c.totals.Steps == 0 || c.abandoned {
		return
	}
	var offsets [][]float32
	var noises []float32
	for class := range c.Classes {
		own := c.estimate(e, class)
		if !c.distinct(e, own, int(c.totals.Steps)) {
			continue
		}
		copy(c.Proportions[class*c.N:], own.proportions)
		for k, offset := range own.offsets {
			copy(c.offset(class, k), offset)
			offsets, noises = append(offsets, c.offset(class, k)), append(noises, own.noises[k])
		}
	}
	if offsets == nil {
		return
	}
	s.Denoise(offsets, noises)
	for _, offset := range offsets {
		linalg.Multiply(offset, offset, restore)
	}
}
