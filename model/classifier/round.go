package classifier

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/internal/format/floatbits"
)

// These decide the bits of a training with replicas.
const (
	// leastSteps is the shortest training that uses replicas. A shorter one would lose accuracy.
	leastSteps = 3000
	// warmUpSteps are taken by one replica: early gradients agree, so averaging them gains nothing.
	warmUpSteps = 512
	// localSteps is the most that a replica takes between two averages.
	localSteps = 32
	// shardBytes bounds the pixels of a replica's round, unless one batch has more.
	shardBytes = 8 << 20
	// outerMomentum, times 1 - 1/replicas, makes up for the fewer steps that follow one another.
	outerMomentum = 0.7
)

const (
	// serialRound is about how long a round of one replica takes. Its length changes no bit.
	serialRound = 10 * time.Second
	// pieceBytes bounds the pixels of a piece, unless one batch has more.
	pieceBytes = 32 << 20
)

// nextRound returns the size of the next round, which never crosses the end of an epoch.
func (t *trainer) nextRound() (steps, replicas int) {
	left, fit := t.perEpoch-t.Step%t.perEpoch, max(1, shardBytes/(t.c.Batch*t.net.shape.Len()))
	switch {
	case t.c.Replicas < 2 || t.c.Network != CNN || len(t.rates) < leastSteps:
		return min(left, fit, t.serialSteps), 1
	case t.Step < warmUpSteps:
		return min(left, fit, t.serialSteps, warmUpSteps-t.Step), 1
	}
	steps = ceilDiv(left, ceilDiv(left, t.c.Replicas*min(fit, localSteps)))
	return steps, min(steps, t.c.Replicas)
}

// round deals the next batches of an epoch's order to the replicas, and merges what they learn.
func (t *trainer) round(ctx context.Context, order []int) error {
	steps, replicas := t.nextRound()
	workers, began := max(1, t.pool.Size()), time.Now()
	pieces := min(replicas, max(workers, ceilDiv(steps*t.c.Batch*t.net.shape.Len(), pieceBytes)))
	states := make([]state, replicas)
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(workers)
	for k := range pieces {
		g.Go(func() error {
			p := piece{Spec: t.net.spec(), Start: t.State, Seed: t.c.Seed, Augment: t.c.Augment, AugmentSkip: t.c.AugmentSkip, Batch: t.c.Batch, Epoch: t.Step / t.perEpoch, Serial: replicas == 1}
			first := k * replicas / pieces
			for r := first; r < (k+1)*replicas/pieces; r++ {
				p.Shards = append(p.Shards, t.shard(order, t.Step+r, t.Step+steps, replicas))
			}
			done, err := p.do(ctx, t.pool)
			copy(states[first:], done.States)
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	if t.Step += steps; replicas > 1 {
		return t.average(states)
	}
	t.State, t.serialSteps = states[0], max(1, int(time.Duration(steps)*serialRound/max(time.Since(began), time.Millisecond)))
	return nil
}

// shard gathers the batches of the steps from, from+stride, and so on below to.
func (t *trainer) shard(order []int, from, to, stride int) shard {
	d := shard{pixels: make([]uint8, 0, min(ceilDiv(to-from, stride)*t.c.Batch, len(order))*t.net.shape.Len())}
	for step := from; step < to; step += stride {
		d.Rates = append(d.Rates, t.rates[step])
		first := step % t.perEpoch * t.c.Batch
		for _, place := range order[first:min(first+t.c.Batch, len(order))] {
			id := t.trained[place]
			d.IDs, d.pixels, d.Targets = append(d.IDs, id), append(d.pixels, t.images.Image(id)...), append(d.Targets, t.target(id)...)
		}
	}
	return d
}

// target is what the network is to say of an image.
func (t *trainer) target(id int) []float32 {
	if s, ok := t.images.(soft); ok {
		if p := s.Probabilities(id); p != nil {
			return p
		}
	}
	p := make([]float32, t.c.Classes)
	p[t.images.Label(id)] = 1
	return p
}

// average moves the weights by the replicas' mean change, with Nesterov momentum, and averages
// Adam's moments.
func (t *trainer) average(states []state) error {
	weights, err := t.floats(t.State.Weights)
	if err != nil {
		return err
	}
	change, own, moments := make([]float32, len(weights)), make([]float32, len(weights)), make([][]byte, len(states))
	for r, s := range states {
		if err := floatbits.Read(own, s.Weights); err != nil {
			return err
		}
		for i, w := range own {
			change[i] += w - weights[i]
		}
		moments[r] = s.Adam
	}
	if len(t.Velocity) != len(weights) {
		t.Velocity = make([]float32, len(weights))
	}
	n := float32(len(states))
	momentum := outerMomentum * (1 - 1/n)
	for i, sum := range change {
		t.Velocity[i] = float32(momentum*t.Velocity[i]) + sum/n
		weights[i] += float32(momentum*t.Velocity[i]) + sum/n
	}
	t.State.Weights = floatbits.Append(nil, weights)
	failed := t.adam.SetMean(moments)
	t.State.Adam, err = t.adam.MarshalState()
	return errors.Join(failed, err)
}

func (t *trainer) floats(weights []byte) ([]float32, error) {
	values := make([]float32, t.net.gradient.Trainable())
	return values, floatbits.Read(values, weights)
}

// predictInPool is predict by the pool's workers.
func (c *Classifier) predictInPool(ctx context.Context, n int, image func(i int) []uint8) ([]int, error) {
	const mostImages = 512 // of a piece
	workers, start, predicted := max(1, c.pool.Size()), state{Weights: floatbits.Append(nil, c.weights)}, make([]int, n)
	each := max(1, min(ceilDiv(n, workers), mostImages, pieceBytes/c.net.shape.Len()))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(workers)
	for first := 0; first < n; first += each {
		g.Go(func() error {
			p := piece{Spec: c.net.spec(), Start: start}
			for i := first; i < min(first+each, n); i++ {
				if err := ctx.Err(); err != nil {
					return err
				}
				p.Classify = append(p.Classify, image(i)...)
			}
			done, err := p.do(ctx, c.pool)
			copy(predicted[first:], done.Predicted)
			return err
		})
	}
	return predicted, g.Wait()
}
