package sampler

import (
	"context"
	"iter"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/draws"
)

// A cohort is consecutive images of one class, which a Steerer changes together. It is always drawn
// whole, so an image does not depend on which others are asked for.

func (g *Generator) cohortSize() int {
	if s, ok := First[Steerer](g); ok {
		return s.CohortSize()
	}
	return 1
}

// cohortOf returns the rising indices of image i's cohort.
func (g *Generator) cohortOf(i, size int) []int {
	members, first := make([]int, size), g.Ordinal(i)/size*size
	for j := range members {
		members[j] = g.index(g.Class(i), first+j)
	}
	return members
}

// Cohorts yields the indices below n, cohort by cohort in the order of their first images. Work that is
// divided between cohorts computes nothing twice. Without a Steerer, each image is a cohort.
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

// batchCohorts is how many cohorts each thread draws between two barriers.
const batchCohorts = 8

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
	for batch := range slices.Chunk(members, batchCohorts*max(1, c.Threads)*size) {
		if err := c.steer(ctx, batch, deliver); err != nil {
			return err
		}
	}
	return nil
}

// steer draws whole cohorts, whose members follow each other. It calls out from several goroutines.
func (c *Compiled) steer(ctx context.Context, members []int, out Sink) error {
	steerer, _ := First[Steerer](c.Generator)
	size, requests := steerer.CohortSize(), c.Requests(members)
	images := make([][]float32, len(requests))
	for i, r := range requests {
		images[i] = r.Start
	}
	eachCohort := func(do func(ctx context.Context, first int) error) error {
		group, ctx := errgroup.WithContext(ctx)
		group.SetLimit(max(1, c.Threads))
		for first := 0; first < len(members); first += size {
			group.Go(func() error { return do(ctx, first) })
		}
		return group.Wait()
	}
	if _, ok := First[Starter](c.Generator); ok {
		err := eachCohort(func(ctx context.Context, first int) error {
			return steerer.Prepare(ctx, requests[first].Class, images[first:][:size])
		})
		if err != nil {
			return err
		}
	}
	err := c.Sampler.Sample(ctx, c.Denoiser, requests, func(i int, pixels []uint8) {
		images[i] = make([]float32, len(pixels))
		diffusion.Levels(images[i], pixels)
	})
	if err != nil {
		return err
	}
	return eachCohort(func(ctx context.Context, first int) error {
		r, cohort := requests[first], slices.Clone(images[first:][:size])
		if err := steerer.Finish(ctx, r.Class, cohort, draws.New(c.Key).Stream(r.Index, 0, draws.Grain)); err != nil {
			return err
		}
		pixels := make([]uint8, len(cohort[0]))
		for j, image := range cohort {
			diffusion.Bytes(pixels, image)
			if err := out(members[first+j], pixels); err != nil {
				return err
			}
		}
		return nil
	})
}
