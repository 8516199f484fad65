package guide

import (
	"encoding/json"
	"errors"
	"slices"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/phasetest"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics/textures"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

var square = device.Shape{C: 1, H: 12, W: 12}

const plain, spotted, striped = 0, 1, 2

// textured is grainy ground. Spots and stripes lie anywhere, so that a class's mean image hardly shows them.
func textured(class int, random *draws.Stream) []float32 {
	image, x, y := make([]float32, square.Len()), 2+random.Intn(8), 2+random.Intn(8)
	for i := range image {
		image[i] = 0.05 * float32(random.Normal())
		switch dx, dy := i%square.W-x, i/square.W-y; class {
		case spotted:
			image[i] -= 0.8 * linalg.Exp(-float32(dx*dx+dy*dy)/3)
		case striped:
			image[i] += 0.1 * float32(dx&2-1)
		}
	}
	return image
}

func guideAt(epsilon float64, steps int) config.RunSpec {
	return config.RunSpec{Privacy: config.Privacy{Epsilon: epsilon}, Guide: &config.Guide{Format: config.Format, Share: 0.5, Steps: steps}}
}

func decoded(t *testing.T, file []byte) *release {
	t.Helper()
	m, err := decode(file)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// steeredCohort takes a cohort through both passes.
func steeredCohort(t *testing.T, r *release, class int, start func() []float32) [][]float32 {
	t.Helper()
	return steeredBy(t, Link{r}, class, start)
}

func steeredBy(t *testing.T, l sampler.Steerer, class int, start func() []float32) [][]float32 {
	t.Helper()
	cohorts := []sampler.Cohort{{Class: class, Random: phasetest.Random(1)}}
	for range l.CohortSize() {
		cohorts[0].Images = append(cohorts[0].Images, start())
	}
	s := compiled(t, l, nil)
	if err := errors.Join(s.Prepare(t.Context(), cohorts), s.Finish(t.Context(), cohorts), s.Enlarge(t.Context(), cohorts)); err != nil {
		t.Fatal(err)
	}
	return cohorts[0].Images
}

func compiled(t *testing.T, l sampler.Steerer, encoder *vit.Model) sampler.Steering {
	t.Helper()
	s, err := l.Compile(&sampler.Generator{Device: cpu.New(), Encoder: encoder})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// right is the number of images that the guide classifies rightly.
func right(t *testing.T, r *release, encoder *vit.Model, data dataset.Dataset) (n int) {
	t.Helper()
	predicted, err := predictor{r, &sampler.Generator{Encoder: encoder, Device: cpu.New(), Threads: 2}}.Predict(t.Context(), data)
	if err != nil {
		t.Fatal(err)
	}
	for i, class := range predicted {
		if class == data.Label(i) {
			n++
		}
	}
	return n
}

var fittedTextures []byte

// textureGuide is a guide of threeTextures, which is fitted once.
func textureGuide(t *testing.T) *release {
	if fittedTextures == nil {
		fittedTextures = phasetest.Fit(t, Method, guideAt(40, 12), threeTextures(t), nil)
	}
	return decoded(t, fittedTextures)
}

func TestSteeringDrawsSpotsAndStripesInTheirClassesOnly(t *testing.T) {
	m, random := textureGuide(t), phasetest.Random(2)
	if m.texture().steered() != 3 {
		t.Errorf("the classifier knows the classes %v", m.texture().known)
	}
	for class := range 3 {
		var darkest, across, down float32
		images := steeredCohort(t, m, class, func() []float32 { return textured(plain, random) })
		for _, image := range images {
			darkest += slices.Min(image) / float32(len(images))
			for i, v := range image[:len(image)-2*square.W] {
				across, down = across+linalg.Abs(image[i+2]-v), down+linalg.Abs(image[i+2*square.W]-v)
			}
		}
		if (darkest < -0.4) != (class == spotted) || (across > 2*down) != (class == striped) {
			t.Errorf("class %d: the darkest pixel is %v on average, and rows vary %v times as much as columns", class, darkest, across/down)
		}
	}
}

// Undenoised means of equal classes would differ by about their noise. The seeds are fixed.
func TestNoiseDoesNotMarkEqualClasses(t *testing.T) {
	random := phasetest.Random(1)
	data := phasetest.Images(t, square, 2, 100, func(int) []float32 { return textured(plain, random) })
	m := decoded(t, phasetest.Fit(t, Method, guideAt(10, 7), data, nil)).texture()
	difference := linalg.Combine(m.means, []float32{1, -1})
	if ratio := linalg.Norm(difference) / (linalg.Norm(m.noise) * linalg.Sqrt(float32(m.dim))); !(ratio < 0.2) {
		t.Errorf("the means differ by %v of their noise", ratio)
	}
}

// With so little noise the classifier memorises its images, which only the validation units can tell.
// The seeds are fixed; with others, a class would pass for known about once in 40 times.
func TestAClassifierOfRandomLabelsStandsAside(t *testing.T) {
	random := phasetest.Random(1)
	data := phasetest.Images(t, square, 2, 300, func(int) []float32 { return textured(plain, random) })
	r := decoded(t, phasetest.Fit(t, Method, guideAt(200, 16), data, nil))
	m := r.texture()
	if n := right(t, r, nil, data); n < 200 || m.steered() != 0 {
		t.Fatalf("it is right on %d of its 300 images, and knows the classes %v", n, m.known)
	}
	r.Steering.Cohort = 1
	draw := func() []float32 {
		return steeredCohort(t, r, 0, func() []float32 { return phase.Levels(data.Image(1)) })[0]
	}
	before := draw()
	if linalg.Scale(m.Weights, -1); !slices.Equal(draw(), before) {
		t.Error("the classifier steers a class that it does not know")
	}
	if m.known[0] = 1; slices.Equal(draw(), before) {
		t.Error("the classifier does not steer a class that it knows")
	}
}

// A phase may end after any step, and is usable from its first means on. The last file is that of the pilot. Decoding
// refuses values that are no numbers.
func TestDegenerateImagesGiveNumbers(t *testing.T) {
	const means = 4 // the step that releases the first ones
	full := testtier.Full(t)
	phasetest.Degenerate(t, func(t *testing.T, data dataset.Dataset, epsilon float64) {
		steer := func(file []byte) {
			m := decoded(t, file)
			m.Steering.Prepare.Steps, m.Steering.Finish.Steps = 2, 2
			steeredCohort(t, m, m.Classes-1, func() []float32 { return phase.Levels(data.Image(0)) })
		}
		step := 0
		steer(phasetest.Fit(t, Method, todayAt(epsilon, 7), data, func(f *phase.Fit) {
			if step++; f.Finish() != (step >= means) {
				t.Fatalf("after step %d it is usable: %v", step, f.Finish())
			}
			if full || step == 1 || step == means {
				file, err := f.Encode()
				if err != nil {
					t.Fatal(err)
				}
				steer(file)
			}
		}))
	})
}

func FuzzDecode(f *testing.F) {
	fuzzSettings(f, func(s settings) any { return s }, func(r *release, text []byte) (sampler.Steerer, *release, error) {
		file, _ := Container.Encode(json.RawMessage(text), r.tensors())
		r, err := decode(file)
		return Link{r}, r, err
	})
}

func FuzzDecodeDirect(f *testing.F) {
	fuzzSettings(f, func(s settings) any {
		return directSettings{s.Image, s.Thumbnail, s.Depth, s.Classes, s.Steering, true, nil}
	}, func(r *release, text []byte) (sampler.Steerer, *release, error) {
		file, _ := containerOf(encoderFormat).Encode(json.RawMessage(text), r.tensors())
		r, err := decodeDirect(file)
		return Link{r}, r, err
	})
}

// fuzzSettings changes only those, since changes at random places of a file would nearly all hit its tensors.
// reopen gives a release's file other settings.
func fuzzSettings(f *testing.F, store func(settings) any, reopen func(r *release, text []byte) (sampler.Steerer, *release, error)) {
	s := settings{Image: [3]int{1, 6, 4}, Thumbnail: [2]int{3, 2}, Depth: compactDepth, Classes: 2, Steering: textures.SteeringFor(0)}
	s.Steering.Cohort = 1
	open := func(text []byte) (sampler.Steerer, *release, error) {
		r := newRelease(s)
		linalg.Fill(r.texture().gains, 1)
		return reopen(r, text)
	}
	for _, classes := range []int{2, 0, 3, 1 << 40} {
		other := s
		other.Classes = classes
		text, _ := json.Marshal(store(other))
		if _, _, err := open(text); (err == nil) != (classes == 2) {
			f.Errorf("%s: %v", text, err)
		}
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		l, r, err := open(text)
		if err != nil || r.Steering.Cohort != 1 {
			return
		}
		if s, err := l.Compile(&sampler.Generator{Device: cpu.New()}); err == nil { // it may fail, but not panic
			cohorts := []sampler.Cohort{{Images: [][]float32{make([]float32, r.thumbnail().Len())}, Random: phasetest.Random(1)}}
			_, _ = s.Finish(t.Context(), cohorts), s.Enlarge(t.Context(), cohorts)
		}
	})
}
