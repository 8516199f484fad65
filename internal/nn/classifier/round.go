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
	// The learning rate rises during them, without which the rounds that follow lose points of accuracy.
	warmUpSteps = 128
	// localSteps is the most that a replica takes between two averages.
	localSteps = 32
	// shardBytes bounds the pixels of a replica's round, unless one batch has more.
	shardBytes = 8 << 20
	// outerMomentum, times 1 - 1/replicas, makes up for the fewer steps that follow one another.
	outerMomentum = 0.7
	// rateGain, times 1 - 1/replicas, raises the learning rate, as one does for a larger batch.
	rateGain = 0.6
)

const (
	// serialRound is about how long a round of one replica takes. Its length changes no bit.
	serialRound = 10 * time.Second
	// pieceBytes bounds the pixels of a piece, unless one batch has more.
	pieceBytes = 32 << 20
)

func (t *trainer) replicated() bool {
	return t.c.Replicas > 1 && t.c.Network != WRN && t.c.Epochs*t.perEpoch >= leastSteps
}

// nextRound returns the size of the next round, which never crosses the end of an epoch.
func (t *trainer) nextRound() (steps, replicas int) {
	left, fit := t.perEpoch-t.Step%t.perEpoch, max(1, shardBytes/(t.c.Batch*t.net.shape.Len()))
	switch {
	case !t.replicated():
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
	start, err := t.start(replicas)
	if err != nil {
		return err
	}
	states := make([]state, replicas)
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(workers)
	for k := range pieces {
		g.Go(func() error {
			p := piece{
				Spec: t.net.spec(), Preloaded: t.c.Preloaded, Seed: t.c.Seed, Augment: t.c.Augment, AugmentSkip: t.c.AugmentSkip,
				LabelSmoothing: float32(t.c.LabelSmoothing), Batch: t.c.Batch, Epoch: t.Step / t.perEpoch, Replicated: replicas > 1, start: start,
			}
			first := k * replicas / pieces
			for r := first; r < (k+1)*replicas/pieces; r++ {
				p.Shards = append(p.Shards, t.shard(order, t.Step+r, t.Step+steps, replicas))
			}
			done, err := p.do(ctx, t.pool, t.images)
			copy(states[first:], done.states)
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

// start is the state as a round of so many replicas takes it.
func (t *trainer) start(replicas int) (state, error) {
	if replicas == 1 {
		return t.State, nil
	}
	weights, err := t.floats(t.State.Weights)
	err = errors.Join(err, t.adam.UnmarshalState(t.State.Adam))
	return state{floatbits.AppendBFloat16(nil, weights), t.adam.Compressed()}, err
}

// shard lists the batches of the steps from, from+stride, and so on below to.
func (t *trainer) shard(order []int, from, to, stride int) (d shard) {
	gain := 1 + rateGain*float32(stride-1)/float32(stride)
	for step := from; step < to; step += stride {
		d.Rates = append(d.Rates, gain*t.rates[step])
		first := step % t.perEpoch * t.c.Batch
		for _, place := range order[first:min(first+t.c.Batch, len(order))] {
			d.IDs = append(d.IDs, t.trained[place])
		}
	}
	return d
}

// average moves the weights by the replicas' mean change, with Nesterov momentum, and averages
// Adam's moments.
func (t *trainer) average(states []state) error {
	weights, err := t.floats(t.State.Weights)
	if err != nil {
		return err
	}
	n, change, moments := float32(len(states)), make([]float32, len(weights)), make([][]byte, len(states))
	for r, s := range states {
		if err := floatbits.AddBFloat16(change, 1/n, s.Weights); err != nil {
			return err
		}
		moments[r] = s.Adam
	}
	if len(t.Velocity) != len(weights) {
		t.Velocity = make([]float32, len(weights))
	}
	momentum := outerMomentum * (1 - 1/n)
	for i, mean := range change {
		t.Velocity[i] = float32(momentum*t.Velocity[i]) + mean
		weights[i] += float32(momentum*t.Velocity[i]) + mean
	}
	t.State.Weights = floatbits.Append(nil, weights)
	failed := t.adam.SetMean(moments...)
	t.State.Adam, err = t.adam.MarshalState()
	return errors.Join(failed, err)
}

func (t *trainer) floats(weights []byte) ([]float32, error) {
	values := make([]float32, t.net.gradient.Trainable())
	return values, floatbits.Read(values, weights)
}

// predictSome returns the classes of the images with these ids. preloaded is as in Config.
func (c *Classifier) predictSome(ctx context.Context, images Images, ids []int, preloaded string) ([]int, error) {
	n := len(ids)
	if c.pool == nil {
		return c.predict(ctx, n, func(i int) []uint8 { return images.Image(ids[i]) })
	}
	const mostImages = 512 // of a piece
	workers, start, predicted := max(1, c.pool.Size()), state{Weights: floatbits.Append(nil, c.weights)}, make([]int, n)
	each := max(1, min(ceilDiv(n, workers), mostImages, pieceBytes/c.net.shape.Len()))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(workers)
	for first := 0; first < n; first += each {
		g.Go(func() error {
			if err := ctx.Err(); err != nil {
				return err
			}
			p := piece{Spec: c.net.spec(), Shards: []shard{{IDs: ids[first:min(first+each, n)]}}, Preloaded: preloaded, Predict: true, start: start}
			done, err := p.do(ctx, c.pool, images)
			if err == nil {
				copy(predicted[first:], done.Predicted)
			}
			return err
		})
	}
	return predicted, g.Wait()
}
