package draft

import "sort"

// A chain says which of the costly parts a run has: the encoder, and a large network that draws the layout.
type chain struct{ encoder, layouts bool }

// An allocation is what a run spends its time on.
type allocation struct {
	chain
	images, encoderSteps, gradients int
}

// A cost is the hours of a chain: fixed, for each gradient, and for each image those of the network, of the
// classifiers, and of steering.
type cost struct {
	fixed, gradient, network, evaluation, steering float64
	encoderSteps                                   int // at which steering was measured
}

func (c cost) hours(a allocation) float64 {
	steering := c.steering
	if c.encoderSteps > 0 {
		steering *= float64(a.encoderSteps) / float64(c.encoderSteps)
	}
	return c.fixed + float64(a.gradients)*c.gradient + float64(a.images)*(c.network+c.evaluation+steering)
}

const (
	// The steps with the encoder that an image takes, unless --hours are too few. Source: trials on the sets of tools/suite.py.
	usualEncoderSteps = 48
	// The synthetic images of a run with a guide, and the most that --hours buy. Source: the curves of tools/paper.py.
	usualImages, maxImages = 2000, 40_000
	// The fewest synthetic images that are worth the encoder. Source: trials on the sets of tools/suite.py.
	minEncodedImages = 1000
)

// priorities are the allocations that growing hours pass through, from a tenth of the plain run to the full chain.
// bound keeps a number of images within the run's limits. Nothing falls from one to the next, except the
// images where the encoder begins.
func priorities(usual allocation, full chain, guided bool, minEncoderSteps int, bound func(images int) int) []allocation {
	a := usual
	order := []allocation{{images: bound(a.images / 10), gradients: a.gradients / 10}, a}
	raise := func(value *int, to int) {
		*value = max(*value, to)
		order = append(order, a)
	}
	if full.encoder {
		a.encoder, a.images = true, bound(minEncodedImages)
		raise(&a.encoderSteps, minEncoderSteps)
		raise(&a.images, usual.images)
		raise(&a.encoderSteps, usualEncoderSteps)
	}
	if a.layouts = full.layouts; a.layouts {
		raise(&a.gradients, minGradients)
	}
	// `dploda sample` draws more images at any time, but cannot train more.
	if guided { // steering redraws what further gradients would teach
		raise(&a.images, bound(maxImages))
		return order
	}
	a.images = bound(2 * usual.images)
	raise(&a.gradients, 2*a.gradients)
	raise(&a.gradients, maxSteps*maxBatch*maxCopies)
	return order
}

// allocate returns the furthest point along the priorities that fits the hours, among the chains that have a cost.
func allocate(hours float64, order []allocation, costs map[chain]cost) (best allocation, ok bool) {
	for i, a := range order {
		c, known := costs[a.chain]
		if !known || c.hours(a) > hours {
			continue
		}
		if best, ok = a, true; i+1 < len(order) && order[i+1].chain == a.chain {
			const parts = 1 << 24
			at := func(part int) allocation { return a.toward(order[i+1], float64(part)/parts) }
			best = at(sort.Search(parts, func(part int) bool { return c.hours(at(part+1)) > hours }))
		}
	}
	return best, ok
}

// toward interpolates, with images in whole hundreds.
func (a allocation) toward(b allocation, fraction float64) allocation {
	between := func(from, to int) int { return from + int(fraction*float64(to-from)) }
	return allocation{a.chain, max(between(a.images, b.images)/100*100, a.images), between(a.encoderSteps, b.encoderSteps), between(a.gradients, b.gradients)}
}
