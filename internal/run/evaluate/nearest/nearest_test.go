package nearest

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/inputs/drawn"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/encoder"
	"github.com/dploda/dploda/internal/run/evaluate"
)

func whole(d dataset.Dataset) evaluate.Subset {
	return evaluate.Subset{Dataset: d, IDs: encoder.All(d)}
}

func compare(t *testing.T, synthetic dataset.Dataset, training, heldOut evaluate.Subset) (*Comparison, string) {
	t.Helper()
	c, err := Compare(t.Context(), Sets{synthetic, training, heldOut, unitsOf(training, 1), unitsOf(heldOut, 1), true})
	if err != nil {
		t.Fatal(err)
	}
	page, err := c.HTML("run")
	if err != nil {
		t.Fatal(err)
	}
	return c, string(page)
}

// textures are images of random pixels, which their thumbnails hardly tell apart.
func textures(t *testing.T, seed uint64, n int, classes ...string) *dataset.Memory {
	s, pixels := draws.New(draws.SeedKey(seed, "textures")).Stream(0, 0, draws.Noise), make([]uint8, n*3*20*35)
	for i := range pixels {
		pixels[i] = uint8(s.Intn(256))
	}
	d, err := dataset.NewMemory(3, 20, 35, classes, pixels, make([]uint16, n))
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestPlantedCopiesAreFoundAndNoOthers(t *testing.T) {
	for name, draw := range map[string]func(seed uint64, n int) *dataset.Memory{
		"drawings": drawn.Shapes,
		"textures": func(seed uint64, n int) *dataset.Memory { return textures(t, seed, n, "a") },
	} {
		synthetic, real := draw(1, 200), draw(2, 600)
		training := whole(real)
		training.IDs = append(training.IDs, slices.Repeat([]int{31}, 2*candidates)...) // duplicates
		_, h, w := real.Shape()
		noise := draws.New(draws.SeedKey(3, "noise")).Stream(0, 0, draws.Noise)
		noisy := func(m []uint8) {
			for i, v := range m {
				m[i] = uint8(min(max(int(v)+noise.Intn(13)-6, 0), 255))
			}
		}
		mirror := func(m []uint8) {
			for row := range slices.Chunk(m, w) {
				slices.Reverse(row)
			}
		}
		halfTurn := func(m []uint8) {
			for plane := range slices.Chunk(m, h*w) {
				slices.Reverse(plane)
			}
		}
		planted := []int{3, 50, 120, 199}
		for k, change := range []func([]uint8){func([]uint8) {}, noisy, mirror, halfTurn} {
			copy(synthetic.Image(planted[k]), real.Image(30+k))
			change(synthetic.Image(planted[k]))
		}
		c, page := compare(t, synthetic, training, whole(draw(4, 150)))
		if !slices.Equal(c.Suspects, planted) || !strings.Contains(page, "4 of 200 synthetic images look like copies") {
			t.Errorf("%s: %v are suspected, %v were planted", name, c.Suspects, planted)
		}
		for k, i := range planted {
			if m := c.training[i]; training.IDs[m.image] != 30+k || (m.distance == 0) != (k != 1) {
				t.Errorf("%s: copy %d is matched with %+v", name, k, m)
			}
		}
		// The standard deviation is about 0.05. Sets of unequal size would give 0.8.
		if math.Abs(*c.NearerToTraining-0.5) > 0.17 || c.Distances[1].Images != c.Distances[2].Images || c.Distances[2].Suspected != 0 {
			t.Errorf("%s: %v are nearer to training images, %+v", name, *c.NearerToTraining, c.Distances)
		}
	}
}

func TestAGeneratorThatMemorisesIsNearerToTheTrainingImages(t *testing.T) {
	real := drawn.Shapes(1, 100)
	if c, _ := compare(t, real, whole(real), whole(drawn.Shapes(2, 300))); *c.NearerToTraining < 0.9 || !c.BeyondChance() || len(c.Suspects) != 100 {
		t.Errorf("%+v", c)
	}
}

func TestPageOfOneRealImageAndHostileNames(t *testing.T) {
	const hostile = `<script>alert(1)</script>`
	real := &dataset.Opened{Memory: textures(t, 1, 1, hostile), Names: []string{`"><b onload=x>.png`}}
	c, page := compare(t, textures(t, 2, 3, hostile), whole(real), evaluate.Subset{Dataset: real})
	if c.NearerToTraining != nil || len(c.Suspects) > 0 || !strings.Contains(page, "There are no held-out images") {
		t.Errorf("%+v", c)
	}
	if strings.Contains(page, "<script") || strings.Contains(page, "<b onload") || !strings.Contains(page, "onload=x&gt;.png") {
		t.Error("names are not shown as text")
	}
}
