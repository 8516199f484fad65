package layout

import (
	"math"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/method/mixture/pose"
	"github.com/dploda/dploda/internal/phase/phasetest"
)

var square = device.Shape{C: 1, H: 16, W: 16}

// blob is a bright spot, so many pixels to the right of the centre.
func blob(shift float64) []float32 {
	image := make([]float32, square.Len())
	for i := range image {
		x, y := float64(i%square.W)-7.5-shift, float64(i/square.W)-7.5
		image[i] = float32(0.8 * math.Exp(-(x*x+y*y)/10))
	}
	return image
}

func rmsDifference(a, b []float32) float32 {
	d := slices.Clone(a)
	linalg.AddScaled(d, -1, b)
	return linalg.Norm(d) / linalg.Sqrt(float32(len(d)))
}

func TestFeaturesRoundTrip(t *testing.T) {
	for _, shape := range []device.Shape{square, {C: 3, H: 7, W: 18}, {C: 3, H: 1, W: 1}} {
		tr, image := New(shape, All(shape)), make([]float32, shape.Len())
		phasetest.Random(1).Normals(image)
		linalg.Scale(image, 0.2)
		if back, _ := tr.Image(tr.Measure(image, pose.NewTemplate(make([]float32, pose.ThumbnailArea)))); !(rmsDifference(back, image) < 1e-5) {
			t.Errorf("%v: the image comes back off by %v", shape, rmsDifference(back, image))
		}
	}
}

func TestAShiftGoesIntoThePoseAndComesBack(t *testing.T) {
	tr, centred, shifted := New(square, All(square)), blob(0), blob(1.5)
	features := tr.Measure(shifted, pose.NewTemplate(pose.Centred(tr.outlines(tr.dct.Apply(centred)))))
	back, _ := tr.Image(features)
	clear(features[square.C+1:][:pose.Size])
	unposed, _ := tr.Image(features)
	if limit := rmsDifference(centred, shifted) / 4; !(max(rmsDifference(back, shifted), rmsDifference(unposed, centred)) < limit) {
		t.Errorf("the image is off by %v, and without its pose by %v; the limit is %v", rmsDifference(back, shifted), rmsDifference(unposed, centred), limit)
	}
}
