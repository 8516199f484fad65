package task

import (
	"context"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/nn/autoencoder"
	"github.com/dploda/dploda/internal/stored/prototype" //lint:ignore SA1019 released configs need it
)

// Prototypes adds up what examples (units of protection with all their images)
// contribute to the next round of class and cluster means: the mean of their
// images' parts, clipped.
//
// Deprecated: use the mixture, which `dploda init` configures (docs/other-methods.md).
type Prototypes struct {
	Mechanism plan.Mechanism
	Data      dataset.Dataset
	Latents   *autoencoder.Latents // of Data; nil: prototypes are of pixels
	Units     *dataset.Units       // of Data; ids count them
	Centers   *prototype.Centers
}

// SetParameters implements worker.Task.
func (p *Prototypes) SetParameters(state []byte) error { return p.Centers.UnmarshalBinary(state) }

// Accumulate implements worker.Task.
func (p *Prototypes) Accumulate(ctx context.Context, step uint64, key [32]byte, ids []uint32, sum []int32) error {
	return Blocks{Mechanism: p.Mechanism, Units: p.Units, Contribute: func(dst []float32, i int) (from, to int) {
		return p.Centers.Contribute(dst, Source{p.Data, p.Latents}.Pooled(i, p.Centers.Spec.Side), p.Data.Label(i))
	}}.Accumulate(ctx, step, key, ids, sum)
}
