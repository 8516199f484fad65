package sampler

import (
	"context"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/pretrained"
)

// mixer makes each image depend on its whole cohort, on its class and on the cohort's draws.
type mixer struct{}

func (mixer) CohortSize() int { return 3 }

func (mixer) Start(c *Compiled, r *diffusion.Request, random *draws.Draws) {
	r.Start, r.From = make([]float32, c.Sampler.Codec.Size()), 50
	random.Stream(r.Index, 0, draws.Mixture).Normals(r.Start)
}

func (m mixer) Compile(*Generator) (Steering, error) { return m, nil }

func (mixer) Close() {}

func (mixer) Prepare(_ context.Context, cohorts []Cohort) error {
	for _, c := range cohorts {
		for i, image := range c.Images {
			linalg.WeightedSum(image, 0.5, image, 0.3/float32(1+c.Class), c.Images[(i+1)%len(c.Images)])
		}
	}
	return nil
}

func (m mixer) Finish(ctx context.Context, cohorts []Cohort) error { return m.Prepare(ctx, cohorts) }

func (m mixer) Enlarge(ctx context.Context, cohorts []Cohort) error {
	for _, c := range cohorts {
		c.Random.Normals(c.Images[0][:8])
	}
	return m.Prepare(ctx, cohorts)
}

var turns = [][]int{nil, {1, 0, 1, 1, 0}}

func TestCohortsDivideTheImagesByClass(t *testing.T) {
	for _, turn := range turns {
		g := &Generator{Classes: make([]string, 2), Turn: turn, Chain: []Link{mixer{}}}
		for n := range 20 {
			var all []int
			for cohort := range g.Cohorts(n) {
				for j, i := range cohort {
					if all = append(all, i); g.Class(i) != g.Class(cohort[0]) || g.Ordinal(i)%3 != j {
						t.Errorf("turn %v: %v is a cohort", turn, cohort)
					}
				}
			}
			if slices.Sort(all); !slices.Equal(all, slices.Collect(Range(0, n))) {
				t.Errorf("turn %v: the cohorts of %d images hold %v", turn, n, all)
			}
		}
	}
}

// untrained draws two classes of 8x8 pixels.
func untrained(t *testing.T, link Link) *Generator {
	t.Helper()
	base, err := pretrained.Load(pretrained.General)
	if err == nil {
		base, err = base.For([]int{3, 8, 8})
	}
	if err != nil {
		t.Fatal(err)
	}
	a, err := adapter.Start(base.Base, adapter.Spec{Kind: adapter.None, Classes: 2}, draws.New(draws.Key{}))
	if err != nil {
		t.Fatal(err)
	}
	return &Generator{
		Base: base, Adapter: a, Classes: make([]string, 2), Chain: []Link{link}, Times: diffusion.Range{To: base.Traits.Timesteps},
		Settings: config.Sample{Sampler: "ddpm", Steps: 2}, Threads: 1, Device: cpu.New(),
	}
}

func TestASteeredImageIsTheSameAmongAnyOthers(t *testing.T) {
	for k, turn := range turns {
		g := untrained(t, mixer{})
		g.Turn, g.Settings.RefineNoise, g.Settings.SteerAgain = turn, 0.3*float64(k), k > 0
		draw := func(threads int, indices []int) map[int]string {
			g.Threads = threads
			c, err := g.Compile()
			if err != nil {
				t.Fatal(err)
			}
			images := map[int]string{}
			err = c.Draw(t.Context(), slices.Values(indices), func(i int, image []uint8) error {
				images[i] += string(image)
				return nil
			})
			if err != nil || len(images) != len(indices) {
				t.Fatalf("%d of %d images were drawn: %v", len(images), len(indices), err)
			}
			return images
		}
		want := draw(1, slices.Collect(Range(0, 131))) // more than a batch
		for threads, indices := range map[int][]int{1: {30}, 2: {0, 1, 2}, 3: {29, 4, 17, 2, 9}} {
			for i, image := range draw(threads, indices) {
				if image != want[i] || image == want[i+1] {
					t.Errorf("turn %v: image %d is another among %v", turn, i, indices)
				}
			}
		}
	}
}
