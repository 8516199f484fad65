package sampler

import (
	"context"
	"iter"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/model/diffusion"
)

// A cohort is a run of consecutive images of one class, which a Steerer changes together. It is always drawn whole, so
// an image does not depend on which others are asked for.

func (g *Generator) cohortSize() int {
	if s, ok := First[Steerer](g); ok {
		return s.CohortSize()
	}
	return 1
}

// cohortOf returns the indices of image i's cohort, in ascending order.
func (g *Generator) cohortOf(i, size int) []int {
	members, first := make([]int, size), g.Ordinal(i)/size*size
	for j := range members {
		members[j] = g.index(g.Class(i), first+j)
	}
	return members
}

// Cohorts yields the indices below n, cohort by cohort in the order of their first images. Dividing the work between
// cohorts ensures that no image is computed twice. Without a Steerer, each image is a cohort.
func (g *Generator) Cohorts(n int) iter.Seq[[]int] {
	size := g.cohortSize()
	return func(yield func([]int) bool) {
		for i := range n {
			if g.Ordinal(i)%size != 0 {
				continue
			}
			members := g.cohortOf(i, size)
			if end, _ := slices.BinarySearch(members, n); !yield(members[:end]) {
				return
			}
		}
	}
}

// steeredGroups is how many groups of lanes each stream draws between two barriers.
const steeredGroups = 8

// groupSize is the number of images in the whole cohorts that fit the device's lanes.
func (c *Compiled) groupSize() int { return c.Device.Lanes() / c.cohortSize() * c.cohortSize() }

func (c *Compiled) streams() int { return c.Device.Streams(max(1, c.Threads)) }

// drawCohorts draws every cohort that has one of the indices.
func drawCohorts(ctx context.Context, c *Compiled, indices []int, out Sink) error {
	size, wanted, seen := c.cohortSize(), map[int]bool{}, map[int]bool{}
	var members []int
	for _, i := range indices {
		wanted[i] = true
		if cohort := c.cohortOf(i, size); !seen[cohort[0]] {
			seen[cohort[0]], members = true, append(members, cohort...)
		}
	}
	var mu sync.Mutex
	var failed error
	deliver := func(i int, image []uint8) error {
		mu.Lock()
		defer mu.Unlock()
		if wanted[i] && failed == nil {
			failed = out(i, image)
		}
		return failed
	}
	for batch := range slices.Chunk(members, steeredGroups*c.streams()*c.groupSize()) {
		if err := c.steer(ctx, batch, deliver); err != nil {
			return err
		}
	}
	return nil
}

// newCohort returns a cohort without its images and its random numbers.
func (c *Compiled) newCohort(requests []diffusion.Request) Cohort {
	cohort := Cohort{Class: requests[0].Class}
	for _, r := range requests {
		cohort.Attributes = append(cohort.Attributes, c.Attributes(int(r.Index)))
	}
	if a, ok := First[Annotator](c.Generator); ok {
		cohort.Crops = make([][]float32, len(requests))
		for _, r := range requests {
			cohort.Indices, cohort.Annotations = append(cohort.Indices, int(r.Index)), append(cohort.Annotations, a.Annotation(c.Generator, int(r.Index)))
		}
	}
	if t, ok := First[Targeter](c.Generator); ok {
		cohort.Targets = map[string][][]float32{}
		for i := range requests {
			for name, block := range t.Target(c, &requests[i], draws.New(c.Key)) {
				cohort.Targets[name] = append(cohort.Targets[name], block)
			}
		}
	}
	return cohort
}

// steer draws whole cohorts; members lists their images one cohort after another. It calls out from several goroutines.
func (c *Compiled) steer(ctx context.Context, members []int, out Sink) error {
	size, requests := c.cohortSize(), c.Requests(members)
	images := make([][]float32, len(requests))
	for i, r := range requests {
		images[i] = r.Start
	}
	all := make([]Cohort, len(members)/size)
	_ = device.EachLane(len(all), c.Threads, func(_, i int) error { // none fails
		all[i] = c.newCohort(requests[i*size:][:size])
		return nil
	})
	eachGroup := func(do func(ctx context.Context, first int, cohorts []Cohort) error) error {
		group, ctx := errgroup.WithContext(ctx)
		group.SetLimit(c.streams())
		for first := 0; first < len(members); first += c.groupSize() {
			var cohorts []Cohort
			for i := first; i < min(first+c.groupSize(), len(members)); i += size {
				cohort := all[i/size]
				cohort.Images, cohort.Random = slices.Clone(images[i:][:size]), draws.New(c.Key).Stream(requests[i].Index, 0, draws.Grain)
				cohorts = append(cohorts, cohort)
			}
			group.Go(func() error { return do(ctx, first, cohorts) })
		}
		return group.Wait()
	}
	if _, ok := First[Starter](c.Generator); ok {
		if err := eachGroup(func(ctx context.Context, _ int, cohorts []Cohort) error { return c.steering.Prepare(ctx, cohorts) }); err != nil {
			return err
		}
	}
	keep := func(i int, pixels []uint8) {
		images[i] = make([]float32, len(pixels))
		diffusion.Levels(images[i], pixels)
	}
	if err := c.Sampler.Sample(ctx, c.Denoiser, requests, keep); err != nil {
		return err
	}
	finish := func(ctx context.Context, _ int, cohorts []Cohort) error { return c.steering.Finish(ctx, cohorts) }
	if err := eachGroup(finish); err != nil {
		return err
	}
	if c.refines() {
		if err := c.refine(ctx, requests, images, keep); err != nil {
			return err
		}
	}
	if c.Settings.SteerAgain {
		if err := eachGroup(finish); err != nil {
			return err
		}
	}
	return eachGroup(func(ctx context.Context, first int, cohorts []Cohort) error {
		if !c.Trial {
			if err := c.steering.Enlarge(ctx, cohorts); err != nil {
				return err
			}
		}
		return device.EachLane(len(cohorts), c.Loaders(), func(_, i int) error {
			if painter, ok := First[Painter](c.Generator); ok && !c.Trial {
				painter.Paint(cohorts[i])
			}
			var pixels []uint8
			for j, image := range cohorts[i].Images {
				pixels = diffusion.Quantize(pixels[:0], image, c.Settings.Unrounded)
				if err := out(members[first+i*size+j], pixels); err != nil {
					return err
				}
			}
			return nil
		})
	})
}
