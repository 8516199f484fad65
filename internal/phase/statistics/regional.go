package statistics

import (
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase/sampler"
)

// A Regional is a link of the sampling chain that steers the regions of an image, within the guide's passes at the full size.
type Regional interface {
	// Paint gives an enlarged image sharp outlines.
	Paint(g *sampler.Generator, index int, image []float32, shape device.Shape)
	// Damping returns a factor for a kind's gain, given the noise in its pooled means. Steering by noisy means would
	// drown the regions.
	Damping(kind Info, noise float32) float32
	NewPass() RegionalPass
}

// A RegionalPass is a Regional's part of one op list.
type RegionalPass interface {
	// Filters appends the ops of the pass's own gradient, and returns that with the gain and smoothing for its
	// device.Momentum. The gradient is device.NoValue if the pass has none.
	Filters(*Graph) (gradient device.Value, gain float32, _ device.Smoothing)
	// Tokens returns some of the encoder's tokens and the direction in which they should move. They share the guide's
	// forward and backward pass through the encoder.
	Tokens(*Graph, *vit.Network) (values, direction device.Value)
	// Begin starts the steering of a cohort whose lanes begin at first.
	Begin(c sampler.Cohort, first int) RegionalCohort
}

// A RegionalCohort sets its inputs before each step, after the kinds have set theirs, and reads its outputs after the
// step. Goroutines call the RegionalCohorts of one stream at once.
type RegionalCohort interface {
	Schedule(device.Stream) error
	Observe(device.Stream) error
}

// AnyObject picks one of the largest objects at random.
func AnyObject(objects []regions.Object, random *draws.Stream) regions.Object {
	return objects[random.Intn(min(len(objects), regions.MaxDrawn))]
}

// Around draws a crop of these sides, whose middle half holds the centre of a box where the image allows it.
func Around(b regions.Box, sides [2]float32, random *draws.Stream) []float32 {
	box := []float32{b.Top + b.Bottom, b.Left + b.Right, sides[0], sides[1]}
	for axis, side := range sides {
		box[axis] = min(max(float32(box[axis]/2)-float32(side*float32(random.Uniform(0.25, 0.75))), 0), 1-side)
	}
	return box
}
