package guide

import (
	"cmp"

	"github.com/dploda/dploda/internal/device"
)

// steering says how images are steered. The file carries it, so that new defaults leave stored runs as they are.
type steering struct {
	Cohort int `json:"cohort"` // the images whose mean features are matched to their class's
	// The passes before the network, after it, and on enlarged thumbnails.
	Prepare pass    `json:"prepare"`
	Finish  pass    `json:"finish"`
	Enlarge pass    `json:"enlarge"`
	Grain   float32 `json:"grain"` // the noise from which an enlarged thumbnail grows its detail

	// Maps weighs their squared errors beside the Gram matrices'.
	Maps float32 `json:"maps"`
	// A peak's gradient is multiplied by Grow where it strengthens a spot at a coarse level. Elsewhere it
	// would leave specks, and is multiplied by Fade.
	Grow float32 `json:"grow"`
	Fade float32 `json:"fade"`
	// The classifier's gradient has this weight times its probability of another class at Temperature. It is never
	// stronger than the means', which keep it from writing its answer into patterns that real images lack.
	Classifier  float32 `json:"classifier"`
	Temperature float32 `json:"temperature"`

	// The image's gradient is blurred by so many pixels, and its chroma is weighted down.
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

// A pass is gradient descent whose rate falls to zero.
type pass struct {
	Steps    int     `json:"steps"`
	Rate     float32 `json:"rate"`
	Momentum float32 `json:"momentum"`
	Peaks    float32 `json:"peaks"` // as Maps; one pixel says less about a large image
}

// steeringFor is for class means with so much noise in a feature. With more, it trusts the many fine
// statistics less, and the few peaks more.
func steeringFor(noise float32) steering {
	noise = min(noise, 2)
	return steering{
		Prepare: pass{Steps: 12, Rate: 0.14, Momentum: 0.75, Peaks: 0.2},
		Finish:  pass{Steps: 24, Rate: 0.04, Momentum: 0.85, Peaks: 0.2},
		Enlarge: pass{Steps: 36, Rate: 0.06, Momentum: 0.87, Peaks: 0.02},

		Cohort: 16, Grain: 0.015, Maps: 0.3, Grow: 1 + float32(2*noise), Fade: 0.1, Classifier: 3, Temperature: 2.3,
		Blur: float64(0.43 + float32(noise/8)), ChromaBlur: 0.6, Chroma: 0.25,
		Memory: 5, Window: 1, Epsilon: 0.1, MinSpread: 0.1,
	}
}

// Format 3 has no keys for these blurs.
const format3CoarseBlur, format3Window = 2, 1

func (s steering) inFormat3() steering {
	s.Coarse, s.Window = 1.5, 0
	return s
}

// warmup takes the place of Enlarge where an encoder's pass follows, which then finds sharp outlines.
var warmup = pass{Steps: 12, Rate: 0.09, Momentum: 0.8, Peaks: 0.02}

// warmupFor takes the skills of both classifiers. Where textures tell clearly less than the encoder, they would fix
// the wrong outlines.
func warmupFor(textures, encoder float32) pass {
	const clearly = 1.1
	if encoder > clearly*textures {
		return pass{}
	}
	return warmup
}

// smoothing is that of the texture's gradient.
func (s steering) smoothing() device.Smoothing {
	return device.Smoothing{
		Blur: s.Blur, ChromaBlur: s.ChromaBlur, Chroma: s.Chroma, CoarseBlur: format3CoarseBlur, Coarse: s.Coarse,
		Window: cmp.Or(s.Window, format3Window), Epsilon: s.Epsilon,
	}
}

const (
	maxCohort = 16 // the processor's lanes
	maxSteps  = 1000
	minBlur   = 0.1
)

func (s steering) valid() bool {
	return min(s.Cohort, s.Memory) >= 1 && s.Cohort <= maxCohort && s.Temperature > 0 && min(s.Blur, s.ChromaBlur, s.smoothing().Window) >= minBlur &&
		max(s.Prepare.Steps, s.Finish.Steps, s.Enlarge.Steps) <= maxSteps
}
