package guide

import (
	"slices"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// steering says how images are steered. The file carries it, so that new defaults leave stored runs as they are.
type steering struct {
	Stages      []stage `json:"stages"` // for the sampler's last estimates, in order
	Temperature float32 `json:"temperature"`
	Momentum    float32 `json:"momentum"`
	// Pull is the weight of a class's templates, where an image's projection on one is more than
	// Slack below that of the average real image. The classifier alone mends no outline that all classes share.
	Pull  float32 `json:"pull"`
	Slack float32 `json:"slack"`
	// The gradient is blurred by so many of 32 pixels, and its chroma weighted down. Unsmoothed, it would
	// write the class into patterns that nobody sees.
	LumaBlur   float64 `json:"luma_blur"`
	ChromaBlur float64 `json:"chroma_blur"`
	Chroma     float32 `json:"chroma"`
}

// A stage is gradient ascent on one estimate, until its class has the probability Confidence.
type stage struct {
	Steps      int     `json:"steps"`
	Rate       float32 `json:"rate"` // the root mean square of a step, for values from -1 to 1
	Confidence float32 `json:"confidence"`
	Exclusive  bool    `json:"exclusive"` // earlier links leave this estimate alone
}

var defaultSteering = steering{
	Stages: []stage{
		{Steps: 6, Rate: 0.03, Confidence: 0.9},
		{Steps: 6, Rate: 0.018, Confidence: 0.9},
		{Steps: 4, Rate: 0.007, Confidence: 0.8, Exclusive: true},
	},
	Temperature: 3, Momentum: 0.6, Pull: 0.7, Slack: 0.03, LumaBlur: 0.4, ChromaBlur: 1, Chroma: 0.5,
}

func (s steering) valid() bool {
	const maxSteps, minBlur = 1000, 0.1
	return s.Temperature > 0 && min(s.LumaBlur, s.ChromaBlur) >= minBlur &&
		!slices.ContainsFunc(s.Stages, func(s stage) bool { return s.Steps > maxSteps })
}

// steer moves an image toward its class, in place.
func (l *link) steer(image []float32, class int, s stage) {
	velocity := make([]float32, len(image))
	var gain []float32
	for range s.Steps {
		planes := l.planes(image)
		a := l.forward(planes)
		dFeatures := l.direction(a.features, class, s.Confidence)
		if dot(dFeatures, dFeatures) == 0 {
			return
		}
		if gain == nil {
			gain = l.contrast(planes)
		}
		d := modulated(l.backward(a, dFeatures), gain)
		d = l.imageGradient(slices.Concat(l.lumaBlur.Apply(d[:area]), scaled(l.Chroma, l.chromaBlur.Apply(d[area:]))))
		kernel.Combine(velocity, l.Momentum, velocity, 1/sqrt(dot(d, d)/float32(len(d))+1e-20), d)
		kernel.AddScaled(image, s.Rate, velocity)
		kernel.Clamp(image, 1)
	}
}

// direction is where features must move; zero if they show their class.
func (l *link) direction(features []float32, class int, confidence float32) []float32 {
	direction := make([]float32, dimensions)
	if probability, d := l.ascent(features, class, l.Temperature); probability < confidence {
		kernel.AddScaled(direction, 1/sqrt(dot(d, d)+1e-20), d)
	}
	for _, b := range spatialBlocks {
		template := l.template(class)[b[0]:b[1]]
		if norm := sqrt(dot(template, template)); dot(template, features[b[0]:]) < norm*(norm-l.Slack) {
			kernel.AddScaled(direction[b[0]:b[1]], l.Pull/norm, template)
		}
	}
	return direction
}

// contrast is the luma's local root mean square. The features divide by it, so their gradient is
// largest on flat ground, which it would speckle.
func (l *link) contrast(planes []float32) []float32 {
	gain := normalizeContrast(highPass(planes[:area], l.window.Separable), l.window, 0.02).gain
	for i, g := range gain {
		gain[i] = 1 / g
	}
	return gain
}
