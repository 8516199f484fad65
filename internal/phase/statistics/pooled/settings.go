package pooled

import (
	"cmp"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase/statistics"
)

// Settings say how a pre-trained encoder sees an image, and how its statistics steer. The statistics are of a random
// crop: the mean patch token of each of some layers, and the last layer's class token.
type Settings struct {
	Hash   string `json:"sha256"`
	Layers []int  `json:"layers"`
	Width  int    `json:"width"` // of a token
	Size   [2]int `json:"size"`  // to which a crop is resampled
	// A crop's sides are between MinZoom and 1 times the image's. Without crops, steering would find patterns that fool
	// this encoder at one alignment of its patches, and show nothing.
	MinZoom float64 `json:"min_zoom"`

	// Pass steers the images at their full size by both kinds of statistics. The encoder's direction counts Gain times the texture's.
	Pass        statistics.Pass  `json:"pass"`
	Gain        float32          `json:"gain"`
	Classifier  float32          `json:"classifier"` // as in steering
	Temperature float32          `json:"temperature"`
	Smoothing   device.Smoothing `json:"smoothing"`
	Damping     vit.Damping      `json:"damping"`
	Int8        bool             `json:"int8,omitempty"` // processors steer with products in 8 bits
}

// The guide's encoder sees as many pixels as a square of this side has. Source: a limit on time, which is linear in them.
const maxView = 84

// NewSettings returns the settings of a new run. Source: trials by the distance of tools/judge.py, on brain MRI, blood
// cells and flowers. The damping follows Wu et al. 2020 (arXiv 2002.05990).
func NewSettings(encoder *vit.Model, image device.Shape) *Settings {
	e := &Settings{
		Hash: encoder.Hash, Width: encoder.Width, MinZoom: 0.6,
		Pass: PassOf(config.DefaultEncoderSteps), Gain: 3, Classifier: 3, Temperature: 2.3,
		// The encoder's gradient is largest on flat ground, where it would leave specks if it were sharper, less evened out or unmasked.
		Smoothing: device.Smoothing{Blur: 1.2, ChromaBlur: 1.5, Chroma: 0.35, CoarseBlur: 3, Coarse: 3, Window: 2, Epsilon: 0.2, Masking: 2},
		Damping:   vit.Damping{Attention: 0.5, MLP: 0.3},
	}
	for quarter := range 5 {
		e.Layers = append(e.Layers, max(1, encoder.Layers*quarter/4))
	}
	e.Layers = slices.Compact(e.Layers)
	side := math.Sqrt(float64(image.H * image.W))
	zoom := min(maxView/side, maxMagnification)
	for axis, length := range [2]int{image.H, image.W} {
		e.Size[axis] = encoder.Patch * max(1, int(math.Round(zoom*float64(length)/float64(encoder.Patch))))
	}
	return e
}

// ForRun returns NewSettings with the changes of a config's guide section. c is nil in a direct run.
func ForRun(encoder *vit.Model, image device.Shape, c *config.Guide) *Settings {
	e := NewSettings(encoder, image)
	if c != nil {
		e.Pass, e.Int8 = PassOf(cmp.Or(c.EncoderSteps, config.DefaultEncoderSteps)), c.FastSteering
	}
	return e
}

// PassOf returns a pass of the given steps. The more steps, the lower their rate, since the noise of their random crops
// adds up in the image. Source: independent steps add up as the square root of their number. The factor is from
// NewSettings's trials.
func PassOf(steps int) statistics.Pass {
	return statistics.Pass{Steps: steps, Rate: 0.13 / linalg.Sqrt(float32(steps)), Momentum: 0.8, Peaks: 0.02}
}

// maxMagnification keeps several of a small image's pixels in each patch.
const maxMagnification = 2

// Dim is the number of statistics.
func (e *Settings) Dim() int { return (len(e.Layers) + 1) * e.Width }

// Dims implements statistics.Settings.
func (e *Settings) Dims() (dim, constants int) { return e.Dim(), 0 }

// Kind implements statistics.Settings.
func (e *Settings) Kind(device.Shape) statistics.Kind { return New(e) }

// Valid implements statistics.Settings.
func (e *Settings) Valid() bool {
	const maxLayers, maxWidth = 64, 1 << 12
	s := e.Smoothing
	return min(len(e.Layers), e.Width, e.Size[0], e.Size[1]) >= 1 && len(e.Layers) <= maxLayers && e.Width <= maxWidth && max(e.Size[0], e.Size[1]) <= maxMagnification*statistics.MaxSide &&
		e.MinZoom > 0 && e.MinZoom <= 1 && e.Pass.Steps <= statistics.MaxSteps && e.Temperature > 0 && s.Masking >= 0 && min(s.Blur, s.ChromaBlur, s.CoarseBlur, s.Window) >= statistics.MinBlur
}

// Box draws a crop: its top, left, height and width.
func (e *Settings) Box(random *draws.Stream) []float32 {
	zoom := random.Uniform(e.MinZoom, 1)
	return []float32{float32(random.Uniform(0, 1-zoom)), float32(random.Uniform(0, 1-zoom)), float32(zoom), float32(zoom)}
}

// Crop is a Box or, half of the time, one that closes in on an object, which may be smaller than a patch.
func (e *Settings) Crop(objects []regions.Object, random *draws.Stream) []float32 {
	const minZoom, maxZoom = 0.3, 0.9
	if len(objects) == 0 || random.Intn(2) == 0 {
		return e.Box(random)
	}
	o := statistics.AnyObject(objects, random)
	zoom := min(max(1.8*linalg.Sqrt(o.Area()), minZoom), maxZoom) * float32(random.Uniform(0.75, 1))
	return statistics.Around(o.Box, [2]float32{zoom, zoom}, random)
}
