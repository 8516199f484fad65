package guide

import (
	"bytes"
	"encoding/json"
	"errors"
	"testing"

	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/nn/vit/vittest"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/phasetest"
	"github.com/dploda/dploda/internal/sampler"
)

var withEarlier = WithEarlierFormats(Method)

func format3At(epsilon float64, steps int) config.RunSpec {
	return config.RunSpec{Privacy: config.Privacy{Epsilon: epsilon}, Guide: &config.Guide{Share: 0.5, Steps: steps}}
}

func format4At(epsilon float64, steps int) config.RunSpec {
	spec := format3At(epsilon, steps)
	spec.Guide.Format = config.LayoutFormat
	return spec
}

func earlier(t *testing.T, file []byte) earlierLink {
	t.Helper()
	l, err := readEarlier(file)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// A quarter of class 0 has the left bar, and the rest the right one. Class 1 has one look. The starts blend both bars, as one Gaussian's would.
func TestTwoLooksOfAClassDoNotBlend(t *testing.T) {
	random, n := phasetest.Random(1), 0
	data := phasetest.Images(t, square, 2, 400, func(class int) []float32 {
		switch n++; {
		case class == 1:
			return textured(plain, random)
		case n%8 == 1:
			return barred(0.8, 0, random)
		}
		return barred(0, 0.8, random)
	})
	// blending is the farthest that a steered image's bars are from both looks.
	blending := func(r earlierLink) (farthest float32) {
		var left float32
		for _, image := range steeredBy(t, r, 0, func() []float32 {
			left += 0.05
			return barred(left-0.2, 1-left, random)
		}) {
			farthest = max(farthest, linalg.Abs(linalg.Abs(leaning(image))-0.8))
		}
		return farthest
	}
	r := earlier(t, phasetest.Fit(t, withEarlier, format4At(100, 24), data, nil))
	proportions := r.components[0].Proportions
	if smaller := min(proportions[0], proportions[1]); r.divided() != 1 || linalg.Abs(smaller-0.25) > 0.03 {
		t.Fatalf("the proportions are %v", proportions)
	}
	with := blending(r)
	clear(proportions)
	if without := blending(r); !(with < without/2) {
		t.Errorf("the bars are up to %v from both looks, and %v with one mean", with, without)
	}
}

func TestClusteringEndsWhereClassesHaveOneLook(t *testing.T) {
	random, byComponent := phasetest.Random(1), 0
	data := phasetest.Images(t, square, 2, 400, func(int) []float32 { return textured(plain, random) })
	r := earlier(t, phasetest.Fit(t, withEarlier, format4At(100, 24), data, func(f *phase.Fit) {
		if t := f.Estimator.(earlierSchedule).trainings[0]; t.classSums.(clustering).Sums(int(t.step)) {
			byComponent++
		}
	}))
	if r.stored.Components != 2 || r.divided() != 0 || byComponent != 3 {
		t.Errorf("%d classes have %d components, after %d steps by component", r.divided(), r.stored.Components, byComponent)
	}
}

// Release 0.4.0 decodes strictly, and its stopped runs must resume to the same bytes.
func TestAConfigWithoutAFormatKeepsFormat3(t *testing.T) {
	random := phasetest.Random(1)
	data := phasetest.Images(t, square, 2, 200, func(class int) []float32 { return textured(class, random) })
	for format, spec := range map[int]config.RunSpec{3: format3At(400, 7), 4: format4At(400, 7)} {
		file := phasetest.Fit(t, withEarlier, spec, data, nil)
		for key, of := range map[string]int{"coarse": 3, "window": 4, "components": 4} {
			if bytes.Contains(file, []byte(key)) != (of == format) || containerOf(4).Holds(file) != (format == 4) {
				t.Errorf("format %d is wrong about the key %s", format, key)
			}
		}
		m := earlier(t, file).texture()
		if window := m.kind.Objective(warmup, m.gains, 0).Smoothing.Window; window != 1 {
			t.Errorf("format %d has a window of %v", format, window)
		}
	}
}

// The seeds are fixed; with others, one of the two classes would pass for known about once in 20 times.
func TestAnEncoderThatKnowsNoClassIsLeftAside(t *testing.T) {
	random := phasetest.Random(1)
	data := phasetest.Images(t, square, 2, 300, func(int) []float32 { return textured(plain, random) })
	if r := earlier(t, phasetest.Fit(t, earlierWith(vit.Random(1)), format3At(20, 21), data, nil)); r.Blocks != nil || len(r.models) != 1 {
		t.Errorf("the guide has the blocks %+v", r.Blocks)
	}
}

func earlierWith(encoder *vit.Model) phase.Method {
	return phase.Method{New: func(r *phase.Run) (phase.Phase, error) {
		r.Encoder = encoder
		return withEarlier.New(r)
	}}
}

func TestEarlierFormatsGiveNumbersOnDegenerateImages(t *testing.T) {
	degenerate(t, withEarlier, format4At, func(t *testing.T, file []byte) *release { return earlier(t, file).release })
}

func FuzzDecodeEarlier(f *testing.F) {
	fuzzSettings(f, func(s settings) any {
		stored, _ := quirks{components: 2}.store(s)
		return stored
	}, func(r *release, text []byte) (sampler.Steerer, *release, error) {
		addComponents(r.texture(), 2)
		file, _ := containerOf(config.LayoutFormat).Encode(json.RawMessage(text), r.tensors())
		l, err := readEarlier(file)
		return l, l.release, err
	})
}

// storedWith has random components, if any.
func storedWith(q quirks) storer {
	return func(r *release, random *draws.Stream) (sampler.Steerer, []byte, any, error) {
		for i := 0; i < len(r.models) && q.components > 0; i++ {
			means := addComponents(r.models[i], q.components)
			random.Normals(means.Offsets)
			copy(means.Proportions, []float32{0, 0, 0.3, 0.7})
		}
		stored, c := q.store(r.settings)
		file, err := c.Encode(stored, r.tensors())
		l, reading := readEarlier(file)
		return l, file, stored, errors.Join(err, reading)
	}
}

func TestPyTorchSteersEarlierFormatsAlike(t *testing.T) {
	python, halves := pythonWithTorch(t), storedWith(quirks{components: 2})
	steerInPyTorch(t, python,
		pyTorchCase(t, settings{Image: [3]int{3, 16, 16}, Thumbnail: [2]int{16, 16}, Depth: fullDepth}, storedWith(quirks{coarse: true}), 1, "", false),
		pyTorchCase(t, settings{Image: [3]int{1, 20, 13}, Thumbnail: [2]int{20, 13}, Depth: compactDepth}, halves, 0, "", false),
		pyTorchCase(t, settings{Image: [3]int{3, 27, 38}, Thumbnail: [2]int{8, 12}, Depth: fullDepth}, halves, 1, "", false),
		pyTorchCase(t, settings{Image: [3]int{1, 27, 38}, Thumbnail: [2]int{8, 12}, Depth: compactDepth}, halves, 1, vittest.WithOwnPixels(t, 1), false),
		pyTorchCase(t, settings{Image: [3]int{3, 27, 38}, Thumbnail: [2]int{8, 12}, Depth: compactDepth}, storedWith(quirks{}), 1, vittest.Write(t, 1), true),
	)
}

// By the hash of an equal first slice, all units validate or none does.
func TestEqualFirstSlicesHideTheClassesFromTheSelectByFirstImage(t *testing.T) {
	data, volumes := blackFirstSlices(t)
	for legacy, want := range map[bool]int{false: 3, true: 0} {
		method := phase.Method{New: func(r *phase.Run) (phase.Phase, error) {
			r.SelectByFirstImage = legacy
			return withEarlier.New(r)
		}}
		if got := earlier(t, phasetest.FitUnits(t, method, format3At(100, 20), data, volumes, nil)).texture().steered(); got != want {
			t.Errorf("legacy %v: the classifier knows %d classes, want %d", legacy, got, want)
		}
	}
}
