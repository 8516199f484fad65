package results

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
)

// painted are n grey images of 28x28, a byte for each pixel.
func painted(t *testing.T, n int, pixel func(image, y, x int) float64) *dataset.Memory {
	t.Helper()
	pixels := make([]uint8, 0, n*28*28)
	for i := range n {
		for k := range 28 * 28 {
			pixels = append(pixels, uint8(min(max(pixel(i, k/28, k%28), 0), 255)))
		}
	}
	d, err := dataset.NewMemory(1, 28, 28, []string{"a"}, pixels, make([]uint16, n))
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// TestInspect keeps both sides of the limit for noise a margin away. Measured: 16 diverged runs
// on three bases correlate by at most 0.18 between neighbouring pixels; runs whose images have
// suffered but can be made out, by 0.41 and more; grass from above, the roughest of the pictures
// and textures that scikit-image brings, by 0.74, and at a quarter of its size, finer than a
// picture is kept, 0.47; MNIST, Fashion-MNIST, CIFAR-10 and circuit boards by 0.74 and more.
//
// It is that of the images' differences: their own misses noise under stripes.
func TestInspect(t *testing.T) {
	const margin = 0.1
	draw := rand.New(rand.NewPCG(1, 2))
	noise := func(int, int, int) float64 { return 256 * draw.Float64() }
	grain := 0.
	for _, tc := range []struct {
		name   string
		images int
		pixel  func(i, y, x int) float64
		want   Nothing
	}{
		{"noise", 30, noise, Noise},
		{"noise in two images", 2, noise, Noise},
		{"noise, most of it saturated", 30, func(int, int, int) float64 { return 1000*draw.Float64() - 400 }, Noise},
		{"noise under stripes", 30, func(_, y, _ int) float64 { return float64(y%2*150) + 100*draw.Float64() }, Noise},
		{"a texture of the finest grain", 30, func(int, int, int) float64 {
			last := grain
			grain = 200 * draw.Float64()
			return (last + grain) / 2
		}, ""},
		{"stripes anywhere", 30, func(i, y, _ int) float64 { return float64((y + i) % 2 * 255) }, ""},
		{"a chessboard's fields", 30, func(i, y, x int) float64 { return float64((y + x + i) % 2 * 255) }, ""},
		{"circles", 30, func(i, y, x int) float64 {
			if (y-14)*(y-14)+(x-14)*(x-14) < 10+5*i {
				return 255
			}
			return 0
		}, ""},
		{"pictures of equal things, with a camera's noise", 30, func(_, y, x int) float64 { return float64(y*x/4) + 5*draw.NormFloat64() }, ""},
		{"the same picture", 30, func(_, y, x int) float64 { return float64(y * x / 4) }, Equal},
		{"black", 30, func(int, int, int) float64 { return 0 }, Blank},
		{"white or black", 30, func(i, _, _ int) float64 { return float64(i % 2 * 255) }, Blank},
		{"a single image", 1, noise, ""},
		{"no image", 0, noise, ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			images := painted(t, tc.images, tc.pixel)
			if got := Inspect(images); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
			if tc.images < 2 {
				return
			}
			mean, _ := common(images, images.Len())
			difference, correlation := apart(images, images.Len(), mean)
			switch {
			case tc.want == Noise && correlation > leastCorrelation-margin:
				t.Errorf("noise correlates by %.2f", correlation)
			case tc.want == "" && difference > 2*leastNoise && correlation < leastCorrelation+margin:
				t.Errorf("the images correlate by %.2f only", correlation)
			}
		})
	}
}

func TestInspectRealImages(t *testing.T) {
	data := os.Getenv("DPLODA_DATA")
	if data == "" {
		t.Skip("looks at MNIST and Fashion-MNIST: set DPLODA_DATA to a folder with mnist/ and fashion-mnist/")
	}
	for _, name := range []string{"mnist", "fashion-mnist"} {
		images, err := dataset.Source{Kind: dataset.KindIdx, Folder: filepath.Join(data, name)}.Open(dataset.Test)
		if err != nil {
			t.Fatal(err)
		}
		if got := Inspect(images); got != "" {
			t.Errorf("%s is taken for %s", name, got)
		}
	}
}

// TestFailureIsSaid: a run whose images show nothing is not said to be done, neither at the
// terminal nor in a cluster's list nor on the page.
func TestFailureIsSaid(t *testing.T) {
	for _, tc := range []struct {
		failure  Failure
		headline string
		advice   string
	}{
		{Failure{Noise, "finetune.learning_rate", 6}, "the training diverged",
			"The synthetic images are noise, unlike those that the base draws before fine-tuning. Lower finetune.learning_rate, which was 6, and begin a new run."},
		{Failure{Images: Blank}, "the images show nothing",
			"The synthetic images are blank, and so are those that the base draws before fine-tuning: look at the base, and at sample.steps and sample.guidance."},
	} {
		r, s := hostileReport(t, false)
		r.Failure = &tc.failure
		if text := r.Summary("run"); !strings.HasPrefix(text, "cats: "+tc.headline+"\n  "+tc.advice+"\n") || strings.Contains(text, "done") {
			t.Errorf("the terminal says\n%s", text)
		}
		if text := r.Sentence(); !strings.HasPrefix(text, tc.headline+": 8 synthetic images") {
			t.Errorf("a cluster's list says %s", text)
		}
		content, err := r.HTML(s, nil)
		if err != nil {
			t.Fatal(err)
		}
		if _, text := elements(t, content); !strings.Contains(text, tc.headline) || !strings.Contains(text, tc.advice) {
			t.Errorf("%s: the page does not say it", tc.headline)
		}
		r.Failure = nil
		if text := r.Summary("run"); !strings.HasPrefix(text, "cats: done\n") {
			t.Errorf("a good run says\n%s", text)
		}
	}
}
