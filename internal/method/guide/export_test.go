package guide

import (
	"testing"

	"github.com/dploda/dploda/internal/device/texture"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/vit/vittest"
	"github.com/dploda/dploda/internal/phase/phasetest"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics/textures"
	"github.com/dploda/dploda/internal/phase/statistics/tokens"
)

// An Opener reads a guide of an earlier format, and returns its link and the settings that an export stores.
type Opener func(file []byte) (_ sampler.Steerer, settings any, _ error)

// storedAs writes a release as a file of an earlier format, with so many random components in each class.
func storedAs(format, components int, open Opener) storer {
	return func(r *release, random *draws.Stream) (sampler.Steerer, []byte, any, error) {
		if format == textureFormat {
			r.Steering = r.Steering.Coarsened()
		}
		stored := map[string]any{
			"image": r.Image, "thumbnail": r.Thumbnail, "classes": r.Classes, "steering": r.Steering,
			"levels": r.Levels, "mapped": r.Mapped, "components": components,
		}
		for _, b := range r.Blocks {
			stored["encoder"] = b.Settings
			if both, ok := b.Settings.(*tokens.Block); ok {
				stored["encoder"] = both.Encoder
				stored["tokens"] = both.Tokens
			}
		}
		for i := 0; i < len(r.models) && components > 0; i++ {
			m := r.models[i]
			random.Normals(m.allocate("offsets", m.classes, components, m.dim))
			copy(m.allocate("proportions", m.classes, components), []float32{0, 0, 0.3, 0.7})
		}
		file, err := containerOf(format).Encode(stored, r.tensors())
		if err != nil {
			return nil, nil, nil, err
		}
		link, settings, err := open(file)
		return link, file, settings, err
	}
}

// SteerEarlierFormatsInPyTorch compares the steering of formats 3 to 5 with that of the exported pipeline.
func SteerEarlierFormatsInPyTorch(t *testing.T, open Opener) {
	python := pythonWithTorch(t)
	shaped := func(image [3]int, thumbnail [2]int, depth texture.Depth) settings {
		return settings{Image: image, Thumbnail: thumbnail, Depth: depth}
	}
	enlarged := [2]int{8, 12}
	halves := storedAs(4, 2, open)
	steerInPyTorch(t, python,
		pyTorchCase(t, shaped([3]int{3, 16, 16}, [2]int{16, 16}, fullDepth), storedAs(3, 0, open), 1, "", false),
		pyTorchCase(t, shaped([3]int{1, 20, 13}, [2]int{20, 13}, compactDepth), halves, 0, "", false),
		pyTorchCase(t, shaped([3]int{3, 27, 38}, enlarged, fullDepth), halves, 1, "", false),
		pyTorchCase(t, shaped([3]int{1, 27, 38}, enlarged, compactDepth), halves, 1, vittest.WithOwnPixels(t, 1), false),
		pyTorchCase(t, shaped([3]int{3, 27, 38}, enlarged, compactDepth), storedAs(5, 0, open), 1, vittest.Write(t, 1), true),
	)
}

// EarlierFile returns a small file of format 4, whose classes have two components.
func EarlierFile() []byte {
	s := settings{Image: [3]int{1, 8, 8}, Thumbnail: [2]int{8, 8}, Depth: compactDepth, Classes: 2}
	s.Steering = textures.SteeringFor(1)
	unread := func([]byte) (sampler.Steerer, any, error) { return nil, nil, nil }
	_, file, _, _ := storedAs(4, 2, unread)(newRelease(s), phasetest.Random(1))
	return file
}
