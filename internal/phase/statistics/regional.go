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
	// Damping multiplies the gain of a kind whose pooled means have this noise, which would drown the regions.
	Damping(kind Info, noise float32) float32
	NewPass() RegionalPass
}

// A RegionalPass is a Regional's part of one op list.
type RegionalPass interface {
	// Filters appends a gradient of its own, and gives the fields of its device.Momentum; or else device.NoValue.
	Filters(*Graph) (gradient device.Value, gain float32, _ device.Smoothing)
	// Tokens says where some of the encoder's tokens should move. They share the guide's pass through it, forward and backward.
	Tokens(*Graph, *vit.Network) (values, direction device.Value)
	// Begin follows a cohort whose lanes begin at first.
	Begin(c sampler.Cohort, first int) RegionalCohort
}

// A RegionalCohort sets its inputs before each step, after the kinds have set theirs, and reads its outputs after it.
// Goroutines call those of one stream at once.
type RegionalCohort interface {
	Schedule(device.Stream) error
	Observe(device.Stream) error
}

// AnyObject draws one of the largest.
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
