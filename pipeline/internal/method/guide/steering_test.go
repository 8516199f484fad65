package guide

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/model/draws"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/phase/phasetest"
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
	return config.RunSpec{Privacy: config.Privacy{Epsilon: epsilon}, Guide: &config.Guide{Share: 0.5, Steps: steps}}
}

func decoded(t *testing.T, file []byte) *model {
	t.Helper()
	m, err := decode(file)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// steeredCohort takes a cohort through both passes.
func steeredCohort(t *testing.T, m *model, class int, start func() []float32) (images [][]float32) {
	t.Helper()
	l := newLink(m)
	for range l.CohortSize() {
		images = append(images, start())
	}
	err := l.Prepare(t.Context(), class, images)
	if err == nil {
		err = l.Finish(t.Context(), class, images, phasetest.Random(1))
	}
	if err != nil {
		t.Fatal(err)
	}
	return images
}

func TestSteeringDrawsSpotsAndStripesInTheirClassesOnly(t *testing.T) {
	random := phasetest.Random(1)
	data := phasetest.Images(t, square, 3, 450, func(class int) []float32 { return textured(class, random) })
	m := decoded(t, phasetest.Fit(t, Method, guideAt(40, 12), data, nil))
	if m.steered() != 3 {
		t.Errorf("the classifier knows the classes %v", m.known)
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
	m := decoded(t, phasetest.Fit(t, Method, guideAt(10, 7), data, nil))
	difference := linalg.Combine(m.means, []float32{1, -1})
	if ratio := linalg.Norm(difference) / (linalg.Norm(m.noise) * linalg.Sqrt(float32(m.Dim))); !(ratio < 0.2) {
		t.Errorf("the means differ by %v of their noise", ratio)
	}
}

// With so little noise the classifier memorises its images, which only the validation units can tell.
// The seeds are fixed; with others, a class would pass for known about once in 40 times.
func TestAClassifierOfRandomLabelsStandsAside(t *testing.T) {
	random := phasetest.Random(1)
	data := phasetest.Images(t, square, 2, 300, func(int) []float32 { return textured(plain, random) })
	m, right := decoded(t, phasetest.Fit(t, Method, guideAt(200, 16), data, nil)), 0
	r := m.newReader(data, nil)
	for i := range data.Len() {
		if r.predict(i) == data.Label(i) {
			right++
		}
	}
	if right < 200 || m.steered() != 0 {
		t.Fatalf("it is right on %d of its 300 images, and knows the classes %v", right, m.known)
	}
	m.settings.Steering.Cohort = 1
	draw := func() []float32 {
		return steeredCohort(t, m, 0, func() []float32 { return phase.Levels(data.Image(1)) })[0]
	}
	before := draw()
	if linalg.Scale(m.weights, -1); !slices.Equal(draw(), before) {
		t.Error("the classifier steers a class that it does not know")
	}
	if m.known[0] = 1; slices.Equal(draw(), before) {
		t.Error("the classifier does not steer a class that it knows")
	}
}

// A phase may end after any step, and is usable from its first means on.
func TestDegenerateImagesGiveNumbers(t *testing.T) {
	phasetest.Degenerate(t, func(t *testing.T, data dataset.Dataset, epsilon float64) {
		step := 0
		phasetest.Fit(t, Method, guideAt(epsilon, 7), data, func(f *phase.Fit) {
			file, err := f.Encode()
			if step++; err != nil || f.Finish() != (step > 3) {
				t.Fatalf("after step %d it is usable: %v (%v)", step, f.Finish(), err)
			}
			m := decoded(t, file)
			m.settings.Steering.Cohort = 1
			steeredCohort(t, m, m.classes()-1, func() []float32 { return phase.Levels(data.Image(0)) })
		})
	})
}

// The settings are fuzzed, since changes at random places of a file would nearly all hit its tensors.
func FuzzDecode(f *testing.F) {
	s := settings{Image: [3]int{1, 6, 4}, Thumbnail: [2]int{3, 2}, Depth: compactDepth, Classes: 2, Steering: steeringFor(0)}
	s.Steering.Cohort = 1
	m := newModel(s)
	linalg.Fill(m.gains, 1)
	open := func(text []byte) (*model, error) {
		file, _ := container.Encode(json.RawMessage(text), m.tensors())
		return decode(file)
	}
	for _, s.Classes = range []int{2, 0, 3, 1 << 40} {
		text, _ := json.Marshal(s)
		if _, err := open(text); (err == nil) != (s.Classes == 2) {
			f.Errorf("%d classes: %v", s.Classes, err)
		}
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if m, err := open(text); err == nil && m.settings.Steering.Cohort == 1 {
			_ = newLink(m).Finish(t.Context(), 0, [][]float32{make([]float32, m.Thumbnail.Len())}, phasetest.Random(1)) // it may fail, but not panic
		}
	})
}
