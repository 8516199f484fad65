package task

import (
	"context"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/stored/distill" //lint:ignore SA1019 released configs need it
)

// Clusters adds up what examples (units of protection with all their images) contribute to the
// next round of a clustering of their features: the mean of their images' blocks, clipped as one.
//
// Deprecated: use the guide's encoder, which `dploda init --hours` configures (docs/other-methods.md).
type Clusters struct {
	mechanism  plan.Mechanism
	clustering *distill.Clustering
	teacher    *Teacher // has the images and their features
	begun      bool
}

// Clusters is the task of the phase after t's. It takes over the features that t has computed.
func (t *Teacher) Clusters(m plan.Mechanism, c *distill.Clustering) *Clusters {
	t.handsOver = true
	return &Clusters{mechanism: m, clustering: c, teacher: t}
}

// SetParameters implements worker.Task.
func (c *Clusters) SetParameters(state []byte) error {
	c.begun = true
	return c.clustering.SetState(state)
}

// Drop implements worker.Dropper. It is also called while the teacher still works.
func (c *Clusters) Drop() {
	if c.begun {
		c.teacher.forget()
	}
}

// Accumulate implements worker.Task.
func (c *Clusters) Accumulate(ctx context.Context, step uint64, key [32]byte, ids []uint32, sum []int32) error {
	t := c.teacher
	if err := t.encode(ctx, ids); err != nil {
		return err
	}
	var shape device.Shape
	shape.C, shape.H, shape.W = t.Data.Shape()
	return Blocks{Mechanism: c.mechanism, Units: t.Units, Contribute: func(dst []float32, i int) (from, to int) {
		return c.clustering.Contribute(dst, t.features[i], t.Data.Image(i), shape, t.Data.Label(i))
	}}.Accumulate(ctx, step, key, ids, sum)
}
