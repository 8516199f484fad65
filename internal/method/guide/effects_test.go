package guide

import (
	"errors"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/phase/phasetest"
	"github.com/dploda/dploda/internal/phase/sampler"
)

// All starts are plain. Without the pull, nothing tells which images of a cohort get the stripes.
func TestEachImageOfACohortShowsItsOwnAttribute(t *testing.T) {
	random, drawn := phasetest.Random(1), 0
	row := func(i int) attributes.Row { return attributes.Row{int16(i % 2)} }
	images := phasetest.Images(t, square, 1, 400, func(int) []float32 {
		drawn++
		return textured([]int{striped, plain}[drawn%2], random)
	})
	spec := todayAt(20, 12)
	r := decoded(t, phasetest.Fit(t, Method, spec, phasetest.Labelled{Dataset: images, Schema: phasetest.Binary(1), Row: row}, nil))
	apart := func() bool {
		cohorts, s := []sampler.Cohort{{}}, compiled(t, Link{r}, nil)
		c := &cohorts[0]
		for i := range r.Steering.Cohort {
			c.Images, c.Attributes = append(c.Images, textured(plain, random)), append(c.Attributes, row(i))
		}
		if err := errors.Join(s.Prepare(t.Context(), cohorts), s.Finish(t.Context(), cohorts)); err != nil {
			t.Fatal(err)
		}
		var stripes [2][]float32
		for i, image := range c.Images {
			stripes[i%2] = append(stripes[i%2], linalg.Dot(image[2*square.W:], image)-linalg.Dot(image[2:], image))
		}
		return slices.Max(stripes[0]) < slices.Min(stripes[1]) // by chance once in 12,870 times
	}
	if !apart() {
		t.Error("an image without the attribute has more stripes than one with it")
	}
	if r.Effects.Pull = 0; apart() {
		t.Error("the images are told apart without the pull")
	}
}
