package guide

import (
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/model/draws"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/phase/phasetest"
)

func format4At(epsilon float64, steps int) config.RunSpec {
	spec := guideAt(epsilon, steps)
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

// barred has a bar on its left, and another on its right, of these brightnesses.
func barred(left, right float32, random *draws.Stream) []float32 {
	image := textured(plain, random)
	for row := range slices.Chunk(image, square.W) {
		row[2], row[3], row[8], row[9] = row[2]+left, row[3]+left, row[8]+right, row[9]+right
	}
	return image
}

// leaning is how much brighter the left bar is than the right one.
func leaning(image []float32) (sum float32) {
	for row := range slices.Chunk(image, square.W) {
		sum += (row[2] + row[3] - row[8] - row[9]) / float32(2*square.H)
	}
	return sum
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
	r := earlier(t, phasetest.Fit(t, Method, format4At(100, 24), data, nil))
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
	r := earlier(t, phasetest.Fit(t, Method, format4At(100, 24), data, func(f *phase.Fit) {
		if t := f.Estimator.(earlierSchedule).trainings[0]; t.classSums.(clustering).Sums(int(t.step)) {
			byComponent++
		}
	}))
	if r.stored.Components != 2 || r.divided() != 0 || byComponent != 3 {
		t.Errorf("%d classes have %d components, after %d steps by component", r.divided(), r.stored.Components, byComponent)
	}
}
