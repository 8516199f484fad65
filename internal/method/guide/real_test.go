package guide

import (
	"slices"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/phasetest"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/model/pretrained"
)

// moved is how far steering moves a cohort that is given as class 0: the root mean square of the pixels' changes.
func moved(t *testing.T, r *release, base *pretrained.Base, cohort dataset.Dataset) float32 {
	t.Helper()
	g := &sampler.Generator{Base: base, Device: cpu.New(), Chain: []sampler.Link{Link{r}}}
	pixels, err := g.SteerGiven(t.Context(), cohort)
	if err != nil {
		t.Fatal(err)
	}
	change := phase.Levels(pixels)
	for i, image := range slices.Collect(slices.Chunk(change, r.image().Len())) {
		linalg.AddScaled(image, -1, phase.Levels(cohort.Image(i)))
	}
	return linalg.Norm(change) / linalg.Sqrt(float32(len(change)))
}

// This is the short form of `dploda steer`, with fixed seeds. Images of another class, and steps that are
// twice as long, are the wrong answers.
func TestSteeringMovesRealImagesLittle(t *testing.T) {
	random := phasetest.Random(1)
	r := decoded(t, phasetest.Fit(t, Method, todayAt(10, 12), phasetest.Images(t, square, 3, 600, func(class int) []float32 { return textured(class, random) }), nil))
	base := &pretrained.Base{Traits: pretrained.Traits{Image: r.Image}}
	cohort := func(class int) dataset.Dataset {
		return phasetest.Images(t, square, 1, r.Steering.Cohort, func(int) []float32 { return textured(class, random) })
	}
	own := cohort(plain)
	gentle, foreign := moved(t, r, base, own), moved(t, r, base, cohort(striped))
	r.Steering.Finish.Rate *= 2
	const limit = 0.034 // about two thirds of their grain
	if hasty := moved(t, r, base, own); !(gentle < limit && min(foreign, hasty) > limit) {
		t.Errorf("real images move by %v, those of another class by %v, and real ones at twice the rate by %v", gentle, foreign, hasty)
	}
}

func TestGivenImagesKeepTheDetailThatAThumbnailLacks(t *testing.T) {
	base, err := pretrained.Load(pretrained.General)
	if err == nil {
		base, err = base.ForThumbnails([]int{1, 24, 24}, []int{12, 12})
	}
	if err != nil {
		t.Fatal(err)
	}
	random, large := phasetest.Random(1), device.Shape{C: 1, H: 24, W: 24}
	grain := phasetest.Images(t, large, 1, 16, func(int) []float32 {
		image := make([]float32, large.Len())
		random.Normals(image)
		return linalg.Scaled(0.3, image)
	})
	r := newRelease(newSettings(&phase.Run{Classes: grain.Classes()}, [3]int{1, 24, 24}, [2]int{12, 12}))
	linalg.Fill(r.texture().gains, 1)
	r.Steering.Enlarge.Steps, r.Steering.Enlarge.Rate = 1, 0
	if d := moved(t, r, base, grain); d > 1e-6 {
		t.Errorf("without a step, they move by %v", d)
	}
}
