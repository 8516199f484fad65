package mixture4

import (
	"math"
	"slices"
	"testing"

	"gonum.org/v1/gonum/stat"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/phasetest"
)

var square = device.Shape{C: 1, H: 16, W: 16}

func at(epsilon float64, components int) config.RunSpec {
	return config.RunSpec{Privacy: config.Privacy{Epsilon: epsilon}, Mixture: &config.Mixture{Format: config.LayoutFormat, Share: 0.5, Components: components}}
}

func decoded(t *testing.T, file []byte) *Model {
	t.Helper()
	m, err := Decode(file)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// blob is a bright spot, so many pixels to the right of the centre.
func blob(light, shift float64) []float32 {
	image := make([]float32, square.Len())
	for i := range image {
		x, y := float64(i%square.W)-7.5-shift, float64(i/square.W)-7.5
		image[i] = float32(light + 0.8*math.Exp(-(x*x+y*y)/10))
	}
	return image
}

// lightAndShift is the inverse of blob.
func lightAndShift(image []float32) (light, shift float64) {
	light = float64(linalg.Sum(image[:square.W])) / float64(square.W)
	var xs, weights []float64
	for i, v := range image {
		xs, weights = append(xs, float64(i%square.W)-7.5), append(weights, max(float64(v)-light-0.2, 0))
	}
	return light, stat.Mean(xs, weights)
}

func rmsDifference(a, b []float32) float32 {
	d := slices.Clone(a)
	linalg.AddScaled(d, -1, b)
	return linalg.Norm(d) / linalg.Sqrt(float32(len(d)))
}

// The light varies. One class is a blob in varying places, and the other a checkerboard of 2x2 pixels.
func TestSamplesHaveTheLightThePosesAndAFineMean(t *testing.T) {
	random, board := phasetest.Random(1), make([]float32, square.Len())
	for i := range board {
		board[i] = 0.2 + 0.2*float32((i/2+i/square.W/2)%2)
	}
	data := phasetest.Images(t, square, 2, 1000, func(class int) []float32 {
		light := 0.15 * random.Normal()
		if class == 0 {
			return blob(light-0.4, random.Normal())
		}
		image := slices.Repeat([]float32{float32(light)}, len(board))
		linalg.AddScaled(image, 1, board)
		return image
	})
	m := decoded(t, phasetest.Fit(t, Method, at(20, 1), data, nil))
	const n = 200
	lights, shifts, mean := make([]float64, n), make([]float64, n), make([]float32, len(board))
	for i := range n {
		image, _ := m.Start(0, random)
		lights[i], shifts[i] = lightAndShift(image)
		image, _ = m.Start(1, random)
		linalg.AddScaled(mean, 1.0/n, image)
	}
	for name, ratio := range map[string]float64{
		"the mean light": stat.Mean(lights, nil) / -0.4, "the light's deviation": stat.StdDev(lights, nil) / 0.15, "the shifts' deviation": stat.StdDev(shifts, nil),
	} {
		if !(math.Abs(ratio-1) < 0.3) {
			t.Errorf("%s is %.2f times the images'", name, ratio)
		}
	}
	if d := rmsDifference(mean, board); !(d < 0.04) { // flat grey is off by 0.1
		t.Errorf("the checkerboard is off by %v", d)
	}
}

// A phase may end after any step, and is usable from its first covariance on.
func TestDegenerateImagesGiveNumbers(t *testing.T) {
	phasetest.Degenerate(t, func(t *testing.T, data dataset.Dataset, epsilon float64) {
		step := 0
		phasetest.Fit(t, Method, at(epsilon, 2), data, func(f *phase.Fit) {
			file, err := f.Encode()
			if step++; err != nil || f.Finish() != (step > 13) {
				t.Fatalf("after step %d it is usable: %v (%v)", step, f.Finish(), err)
			}
			if image, contrast := decoded(t, file).Start(len(data.Classes())-1, phasetest.Random(1)); !linalg.Clamp(image, 1) || !(contrast > 0) {
				t.Fatalf("after step %d a sample is %v", step, image)
			}
		})
	})
}

func FuzzDecode(f *testing.F) {
	m := newModel(choose(device.Shape{C: 1, H: 2, W: 3}, 2, 2, 1))
	for i, damage := range []func(){func() {}, func() { m.Order[0] = m.Len() }, func() { m.Order[0], m.Weights[0] = 1, 0 }} {
		damage()
		file, _ := m.Encode()
		if _, err := Decode(file); (err == nil) != (i == 0) {
			f.Errorf("file %d: %v", i, err)
		}
		f.Add(file)
	}
	f.Fuzz(func(_ *testing.T, file []byte) {
		if m, err := Decode(file); err == nil {
			m.Start(m.Classes-1, phasetest.Random(1))
		}
	})
}

func TestAClassOfOneColourDoesNotBorrowTheVarianceOfOthers(t *testing.T) {
	const d, noise = 64, 0.1
	prior := make([]float32, d*d)
	for i := range d {
		prior[i*d+i] = 1
	}
	estimate := slices.Clone(prior)
	estimate[0] = 0
	if nested, whole := shrinkNested(estimate, prior, d, 4, noise)[0], linalg.Shrink(estimate, prior, d, noise)[0]; nested > 0.1 || whole < 0.9 {
		t.Errorf("a variance of 0 becomes %v, and %v if the matrix is shrunk whole", nested, whole)
	}
}
