package results

import (
	"fmt"
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/dploda/dploda/internal/nn/classifier"
)

// Failure says that the synthetic images show nothing. It is read off released images.
type Failure struct {
	Images Nothing `json:"images"`
	// Lower is the key of the config by which the training diverged, with its Value; "" where
	// the images from before fine-tuning are no better, so that training is not the cause.
	Lower string  `json:"lower,omitempty"`
	Value float64 `json:"value,omitempty"`
}

// Headline is what happened, in a few words.
func (f *Failure) Headline() string {
	if f.Lower == "" {
		return "the images show nothing"
	}
	return "the training diverged"
}

// Advice says what was seen and what to do about it.
func (f *Failure) Advice() string {
	seen := "The synthetic images are " + f.Images.InWords()
	if f.Lower == "" {
		return seen + ", and so are those that the base draws before fine-tuning: look at the base, and at sample.steps and sample.guidance."
	}
	return fmt.Sprintf("%s, unlike those that the base draws before fine-tuning. Lower %s, which was %g, and begin a new run.", seen, f.Lower, f.Value)
}

// Nothing is a way in which images show nothing; "" where they may show something.
type Nothing string

// Noise, Equal and Blank are seen in a set of images, not in a single one.
const (
	Noise Nothing = "noise" // neighbouring pixels do not correlate
	Equal Nothing = "equal"
	Blank Nothing = "blank" // each of one brightness: black, white or any other
)

var nothingInWords = map[Nothing]string{
	Noise: "noise",
	Equal: "all the same",
	Blank: "blank",
}

// InWords follows "the images are".
func (n Nothing) InWords() string { return nothingInWords[n] }

// The limits of Inspect; its test holds good images, textures and diverged runs against them.
const (
	leastCorrelation = 0.3 // of neighbouring pixels
	leastNoise       = 5.  // grey levels: less may be a camera's, on pictures of equal things
	leastDifference  = 1.  // grey levels
	mostInspected    = 1000
)

// Inspect looks for what no useful images have, in the first 1,000: the classes take turns.
func Inspect(images classifier.Images) Nothing {
	n := min(images.Len(), mostInspected)
	if n < 2 {
		return ""
	}
	mean, contrast := common(images, n)
	difference, correlation := apart(images, n, mean)
	switch {
	case contrast < leastDifference:
		return Blank
	case difference < leastDifference:
		return Equal
	case difference >= leastNoise && correlation < leastCorrelation:
		return Noise
	}
	return ""
}

// Correlation returns the correlation of neighbouring pixels, as Inspect measures it.
func Correlation(images classifier.Images) float64 {
	mean, _ := common(images, images.Len())
	_, correlation := apart(images, images.Len(), mean)
	return correlation
}

// common is the mean of the first n images, and the standard deviation of the pixels of a
// channel of one.
func common(images classifier.Images, n int) (mean []float64, contrast float64) {
	c, h, w := images.Shape()
	mean = make([]float64, c*h*w)
	variance, plane := 0., float64(h*w)
	var share [256]float64 // of each level in the mean
	for v := range share {
		share[v] = float64(v) / float64(n)
	}
	for i := range n {
		image := images.Image(i)
		for k, v := range image {
			mean[k] += share[v]
		}
		for channel := range slices.Chunk(image, h*w) {
			sum, squares := 0., 0.
			for _, v := range channel {
				p := float64(v)
				sum += p
				squares += p * p
			}
			variance += (squares - sum*sum/plane) / (plane * float64(n*c))
		}
	}
	return mean, math.Sqrt(max(variance, 0))
}

// apart is by how much the first n images differ from their mean, as a standard deviation, and
// how these differences correlate between neighbouring pixels, in the direction in which they do
// most. The images' own correlation would not tell: a diverged network repeats a pattern, such as
// stripes, under its noise.
func apart(images classifier.Images, n int, mean []float64) (difference, correlation float64) {
	_, h, w := images.Shape()
	var squares, right, down, diagonal float64
	rest := make([]float64, len(mean))
	for i := range n {
		for k, v := range images.Image(i) {
			rest[k] = float64(v) - mean[k]
		}
		for first := 0; first < len(rest); first += w {
			row := rest[first:][:w]
			squares, right = squares+floats.Dot(row, row), right+floats.Dot(row[1:], row[:w-1])
			if first/w%h > 0 {
				above := rest[first-w:][:w]
				down, diagonal = down+floats.Dot(row, above), diagonal+floats.Dot(row[1:], above[:w-1])
			}
		}
	}
	return math.Sqrt(squares / float64(n*len(rest))), max(right, down, diagonal) / squares
}
