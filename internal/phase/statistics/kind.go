// Package statistics is the interface between the private phases and the ways to describe an image by a vector.
// Each kind of statistics is a package below this one. See docs/architecture.md#extending-dploda.
package statistics

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/shrinkage"
	"github.com/dploda/dploda/internal/device/texture"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase/sampler"
)

// A Network computes a vector from an image. An image's vector depends on no other image.
type Network interface {
	// Record appends its ops. On a thumbnail they may give only the vector's last values.
	Record(*Graph) device.Value
	// Augment draws a lane's random inputs, such as a crop.
	Augment(s device.Stream, lane int, x Example) error
}

// Settings describe a Kind, and are stored in a guide's file as JSON.
type Settings interface {
	// Valid checks settings that were read from a file.
	Valid() bool
	// Dims are the numbers of statistics, and of the values in the kind's own tensors.
	Dims() (dim, constants int)
	Kind(image device.Shape) Kind
}

// A Kind is one family of image statistics, such as textures or an encoder's features. A guide releases its class means
// and a classifier on it, and steers images by it.
type Kind interface {
	Network
	About() Info
	// Prior fills in the statistics' centre and mean absolute deviations for public images, and returns their typical
	// distance from that centre. It also sets its own tensors. Every machine finds the same bits.
	Prior(encoder *vit.Model, centre, deviations []float32) (radius float32, err error)
	// Recentre moves the centre by a noised mean of the centred statistics, and may change Info.Fitted.
	Recentre(centre, mean []float32, noise float32)
	// Objective returns the objective of a steering pass that computes only the statistics from the index first on.
	Objective(p Pass, gains []float32, first int) Objective
	// Gradient appends the ops that give the direction in which the image should move. match turns the statistics into
	// the direction in which they should move.
	Gradient(g *Graph, match func(device.Value) device.Value) device.Value
	// Schedule sets the kind's inputs for a cohort whose lanes begin at first. done is the fraction of the pass that is
	// over. Goroutines call it at once for different cohorts.
	Schedule(s device.Stream, first int, c sampler.Cohort, done float32) error
	// LastPass returns the pass that steers images at their full size, by this kind and the kinds before it. A pass of
	// 0 steps means that there is none.
	LastPass() Pass
	Cost(Load) Cost
}

// Info is what training must know of a Kind. Kinds embed it.
type Info struct {
	Name, Short string // for people
	Prefix      string // of its tensors, in the file and on a device
	Blocks      []texture.Block
	Encoder     string // the SHA-256 of the encoder that the kind needs, or ""
	Int8        bool   // it steers in int8, although it reads private images in the usual arithmetic
	Targets     bool   // it pulls each image toward a target of its own
	// Structure is what denoising may assume.
	Structure func() shrinkage.Structure
	// Constant and Fitted are its own tensors, which share its memory. Fitted ones are parameters of its ops.
	Constant, Fitted []safetensors.Tensor
	Share            int     // its share of the private steps, relative to the other kinds'
	MinDeviation     float32 // a statistic's gain is 1 / (its deviation + MinDeviation)
	// Emphasis, unless nil, weights each block in the sums of the means. The blocks that tell classes apart then get more of the norm, and less noise.
	Emphasis  []float32
	RawMetric bool // steering measures errors without the gains
	// Slow statistics are computed once, for a few images of some units. They have no Fitted tensors.
	Slow bool
}

// About implements Kind.
func (i Info) About() Info { return i }

// LastPass implements Kind, for one that only takes part in the passes of others.
func (Info) LastPass() Pass { return Pass{} }

// Dim is the number of statistics.
func (i Info) Dim() int { return i.Blocks[len(i.Blocks)-1].To }

// A Pass is gradient descent whose rate falls to zero.
type Pass struct {
	Steps    int     `json:"steps"`
	Rate     float32 `json:"rate"`
	Momentum float32 `json:"momentum"`
	Peaks    float32 `json:"peaks"` // the weight of the textures' peaks; one pixel says less about a large image
}

// Limits of the settings in a file. Source: all but MaxSide are far from any value that a run writes.
const (
	MaxSide  = 256
	MaxSteps = 1000
	MinBlur  = 0.1
)

// An Objective says how a kind's gradient moves an image. Its fields are those of [device.Matching] and [device.Momentum].
type Objective struct {
	Metric                        []float32
	Skews                         []device.Skew
	Classifier, Temperature, Gain float32
	Smoothing                     device.Smoothing
}

// A Load is what a run asks of a kind.
type Load struct {
	Steps, ThumbnailSteps int // of steering, for each synthetic image
	Encoder               *vit.Model
}

// A Cost is in forward passes of the kind on one image.
type Cost struct {
	Name        string  // of its rate in a forecast
	Cached      float64 // the cost of summing statistics that are in the cache
	Steering    float64 // for each synthetic image
	DeviceBytes int64
}
