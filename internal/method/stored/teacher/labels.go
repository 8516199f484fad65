package teacher

import "slices"

// Label is the soft label of an image that was made as one of a class: the teacher's
// probabilities at a temperature for the share trust, and that class for the rest.
func (t *Teacher) Label(features []float32, class int, temperature, trust float64) []float32 {
	p := t.Probabilities(features, temperature)
	if p == nil || !t.Knows(class) {
		p, trust = make([]float32, t.Classes()), 0
	}
	for k := range p {
		p[k] *= float32(trust)
	}
	p[class] += float32(1 - trust)
	return p
}

const (
	// leastBalanced is how many images each class needs before their labels' sums say more of
	// the teacher's bias than of chance.
	leastBalanced = 20
	balanceRounds = 50
)

// Balance weighs the classes in the soft labels of a set, one after another in labels, so that
// each has as much probability in all as it has images (Sinkhorn's iteration). A teacher that has
// seen real images takes unfamiliar ones for a few favourite classes, and a student would learn
// that as a prior. Sets that have too few images of some class stay as they are.
func Balance(labels []float32, classes int, class func(i int) int) {
	images := make([]float64, classes)
	for i := range len(labels) / classes {
		images[class(i)]++
	}
	if slices.Min(images) < leastBalanced {
		return
	}
	weighed := make([]float64, classes)
	for range balanceRounds {
		mass := make([]float64, classes)
		for i, p := range labels {
			mass[i%classes] += float64(p)
		}
		if slices.Min(mass) == 0 {
			return
		}
		for label := range slices.Chunk(labels, classes) {
			sum := 0.0
			for k, p := range label {
				weighed[k] = float64(p) * images[k] / mass[k]
				sum += weighed[k]
			}
			for k, w := range weighed {
				label[k] = float32(w / sum)
			}
		}
	}
}
