package mixture

import (
	"encoding/json"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/method/mixture/layout"
	"github.com/dploda/dploda/internal/method/mixture/pose"
	"github.com/dploda/dploda/internal/phase"
)

const thumbnailName = "thumbnail"

// A thumbnail's terms are its light, contrast and pose, and the lowest frequencies of what these leave. Its settings are their number.
var thumbnails = blockType{name: thumbnailName, open: openThumbnail, choose: func(r *phase.Run, s spec, signal float64) any {
	// The number of terms is termsPerSignal·signal / max(classes, fewClasses), within minTerms and maxTerms. A term that
	// noise drowns would still take its part of the clipped norm. Source: trials on the sets of tools/suite.py.
	const termsPerSignal, fewClasses, minTerms, maxTerms = 4, 8, 48, 1024
	if !r.Regions.Empty() { // regions are placed on the anatomy, which needs its outlines
		signal *= max(1, fewClasses/(2+float64(s.Classes)))
	}
	return min(max(int(termsPerSignal*signal/float64(max(s.Classes, fewClasses))), minTerms), maxTerms, layout.All(s.shape()))
}}

// openThumbnail returns the thumbnail's block, with the weights of its terms. Source: trials on the sets of
// tools/suite.py.
func openThumbnail(s spec, settings json.RawMessage) *block {
	var terms int
	shape, leading := s.shape(), layout.Leading(s.Shape[0])
	if json.Unmarshal(settings, &terms) != nil || terms < leading || terms > layout.All(shape) {
		return nil
	}
	t := layout.New(shape, terms)
	linalg.Scale(t.Weights[:leading], 3)
	// Weights that grow with the root of the frequency spread a norm over the terms with the least error in the pixels.
	for j, i := range t.Order {
		f := layout.Frequency(i, shape.H, shape.W)
		t.Weights[leading+j] *= 1.7 * linalg.Sqrt(f+0.03) / (f + 0.1)
	}
	return &block{
		subject: "thumbnails", terms: terms, weight: 0.35,
		read:    func(r *phase.Run, w *phase.Worker) reader { return thumbnailReader(t, r, w) },
		tensors: []safetensors.Tensor{tensor("order", floatsOf(t.Order)), tensor("weights", t.Weights)},
		decode: func(terms []float32) []float32 {
			image, _ := t.Image(terms)
			return image
		},
	}
}

// thumbnailReader returns a reader that registers each image to its class's mean before it measures it.
func thumbnailReader(t *layout.Transform, r *phase.Run, w *phase.Worker) reader {
	const stiffness = 0.4
	data, templates := w.Thumbnails(r.Base), make([]*pose.Template, len(r.Classes))
	return reader{
		terms: func(i int, _ []float32) []float32 {
			return t.Measure(phase.Levels(data.Image(i)), templates[data.Label(i)])
		},
		register: func(means [][]float32) {
			for class, mean := range means {
				templates[class] = pose.NewTemplate(t.Template(mean))
				templates[class].Stiffness = stiffness
			}
		},
	}
}
