package textures

import (
	"cmp"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/texture"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics"
)

// Steering says how images are steered. The file carries it, so that new defaults leave stored runs as they are.
type Steering struct {
	Cohort int `json:"cohort"` // the images whose mean features are matched to their class's
	// The passes before the network, after it, and on enlarged thumbnails.
	Prepare statistics.Pass `json:"prepare"`
	Finish  statistics.Pass `json:"finish"`
	Enlarge statistics.Pass `json:"enlarge"`
	Grain   float32         `json:"grain"` // the noise from which an enlarged thumbnail grows its detail

	// Maps is the weight of the maps' squared errors, relative to the Gram matrices'.
	Maps float32 `json:"maps"`
	// A peak's gradient is multiplied by Grow where it strengthens a spot at a coarse level. Elsewhere it
	// would leave specks, and is multiplied by Fade.
	Grow float32 `json:"grow"`
	Fade float32 `json:"fade"`
	// The classifier's gradient is weighted by Classifier times its probability, at Temperature, of a wrong class. It
	// is never stronger than the gradient of the means, which keeps it from writing its answer into patterns that real
	// images lack.
	Classifier  float32 `json:"classifier"`
	Temperature float32 `json:"temperature"`

	// The image's gradient is blurred by these numbers of pixels, and its chroma is weighted down.
	Blur       float64 `json:"blur"`
	ChromaBlur float64 `json:"chroma_blur"`
	Chroma     float32 `json:"chroma"`
	Coarse     float32 `json:"coarse,omitempty"` // only format 3 weights the low frequencies up
	// As in Adam, the gradient is divided by the root of its second moment, over about Memory steps and a Window of pixels.
	Memory  int     `json:"memory"`
	Window  float64 `json:"window,omitempty"`
	Epsilon float32 `json:"epsilon"`
	// A rate is multiplied by MinSpread plus an image's deviation from its cohort: what all images share needs little change.
	MinSpread float32 `json:"min_spread"`
}

// SteeringFor returns the settings for class means with the given noise in each feature. With more noise, it trusts the
// many fine statistics less, and the few peaks more. Source: trials on the sets of tools/suite.py. tools/guard.py finds
// that fewer steps are worse.
func SteeringFor(noise float32) Steering {
	noise = min(noise, 2)
	return Steering{
		Prepare: statistics.Pass{Steps: 12, Rate: 0.14, Momentum: 0.75, Peaks: 0.2},
		Finish:  statistics.Pass{Steps: 24, Rate: 0.04, Momentum: 0.85, Peaks: 0.2},
		Enlarge: statistics.Pass{Steps: 36, Rate: 0.06, Momentum: 0.87, Peaks: 0.02},

		Cohort: 16, Grain: 0.015, Maps: 0.3, Grow: 1 + float32(2*noise), Fade: 0.1, Classifier: 3, Temperature: 2.3,
		Blur: float64(0.43 + float32(noise/8)), ChromaBlur: 0.6, Chroma: 0.25,
		Memory: 5, Window: 1, Epsilon: 0.1, MinSpread: 0.1,
	}
}

// Format 3 has no keys for these blurs.
const format3CoarseBlur, format3Window = 2, 1

// Coarsened returns the settings with the blurs that a file of format 3 implies.
func (s Steering) Coarsened() Steering {
	s.Coarse, s.Window = 1.5, 0
	return s
}

// smoothing returns how the textures' gradient is smoothed.
func (s Steering) smoothing() device.Smoothing {
	return device.Smoothing{
		Blur: s.Blur, ChromaBlur: s.ChromaBlur, Chroma: s.Chroma, CoarseBlur: format3CoarseBlur, Coarse: s.Coarse,
		Window: cmp.Or(s.Window, format3Window), Epsilon: s.Epsilon,
	}
}

// MaxCohort is the processor's lanes.
const MaxCohort = 16

// Valid checks settings that were read from a file.
func (s Steering) Valid() bool {
	return min(s.Cohort, s.Memory) >= 1 && s.Cohort <= MaxCohort && s.Temperature > 0 && min(s.Blur, s.ChromaBlur, s.smoothing().Window) >= statistics.MinBlur &&
		max(s.Prepare.Steps, s.Finish.Steps, s.Enlarge.Steps) <= statistics.MaxSteps
}

// Objective implements statistics.Kind. It measures errors without the gains, which suit the noise but emphasise what
// nobody sees.
func (f *Features) Objective(p statistics.Pass, gains []float32, first int) statistics.Objective {
	s := f.steering
	o := statistics.Objective{Metric: make([]float32, len(gains)), Classifier: s.Classifier, Temperature: s.Temperature, Gain: 1, Smoothing: s.smoothing()}
	weights := [...]float32{texture.Gram: 1, texture.Peaks: p.Peaks, texture.Plain: s.Maps}
	for _, b := range f.Blocks {
		for j := max(b.From, first); j < b.To; j++ {
			o.Metric[j] = weights[b.Statistic] / (gains[j] * gains[j])
		}
		if b.Statistic != texture.Peaks || b.From < first {
			continue
		}
		outward := s.Fade
		if b.Level > f.pyramid.Thumbnail {
			outward = s.Grow
		}
		for least := b.From - first; least < b.To-first; least += 2 {
			o.Skews = append(o.Skews, device.Skew{At: least, Up: s.Fade, Down: outward}, device.Skew{At: least + 1, Up: outward, Down: s.Fade})
		}
	}
	return o
}

// Gradient implements statistics.Kind.
func (f *Features) Gradient(g *statistics.Graph, match func(device.Value) device.Value) device.Value {
	values := f.Record(g)
	return g.Pullback(values, match(values), g.Image)
}

// Schedule implements statistics.Kind.
func (*Features) Schedule(device.Stream, int, sampler.Cohort, float32) error { return nil }
