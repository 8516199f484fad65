// Package batch runs an executable over any number of examples on several
// goroutines, in groups of a device's lanes, so that the result has the same
// bits for any number of goroutines.
package batch

import (
	"context"
	"fmt"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/system/watch"
)

// maxShards is the number of partial sums that a gradient is split into, and
// so the number of goroutines that can share a batch. It is fixed, because the
// order of float additions depends on it.
const maxShards = 8

// Load sets all inputs of a lane for example i of the batch. It is called from
// several goroutines at once.
type Load func(s device.Stream, lane, i int) error

// Idle makes a lane without an example contribute nothing, by a weight of 0.
type Idle func(s device.Stream, lane int) error

// Read takes what it needs of example i's outputs after its run. It is called
// from several goroutines at once.
type Read func(s device.Stream, lane, i int) error

// Runner holds the streams of an executable. One call at a time.
type Runner struct {
	lanes   int
	loaders int // goroutines that fill the lanes of one stream
	threads int // that the streams share
	streams []device.Stream
	partial [maxShards][]float32
	sums    map[device.Stream]*integers // of AccumulateIntegers, kept between calls
}

// New returns a runner that uses up to so many threads. exe is of dev.
func New(exe device.Executable, dev device.Device, threads int) (*Runner, error) {
	if threads < 1 {
		return nil, fmt.Errorf("a batch needs at least one thread, not %d", threads)
	}
	r := &Runner{lanes: dev.Lanes(), loaders: device.Loaders(dev, threads), threads: dev.Streams(threads)}
	for range exe.Memory().Streams(r.threads) {
		s, err := exe.NewStream()
		if err != nil {
			return nil, err
		}
		r.streams = append(r.streams, s)
	}
	return r, nil
}

// Forward runs n examples and reads the outputs of each.
func (r *Runner) Forward(ctx context.Context, n int, load Load, read Read) error {
	return r.each(ctx, r.groups(n), func(s device.Stream, group int) error {
		first, last := r.span(group, n)
		if err := device.EachLane(last-first, r.loaders, func(_, lane int) error { return load(s, lane, first+lane) }); err != nil {
			return err
		}
		if err := s.Run(); err != nil {
			return err
		}
		return readAll(s, first, last, read)
	})
}

// Gradient runs n examples of a list in mode device.Summed and sets dst to the
// sum of their gradients. read may be nil.
func (r *Runner) Gradient(ctx context.Context, dst []float32, n int, load Load, idle Idle, read Read) error {
	shards := r.shards(n)
	direct := min(shards, 1) // the shards that add straight to dst, since all before them have
	if len(r.streams) == 1 {
		direct = shards
	}
	clear(dst)
	err := r.eachShard(ctx, n, load, idle, read, func(s device.Stream, shard int) error {
		if shard < direct {
			return s.AddGradient(dst)
		}
		if len(r.partial[shard]) != len(dst) {
			r.partial[shard] = make([]float32, len(dst))
		}
		clear(r.partial[shard])
		return s.AddGradient(r.partial[shard])
	})
	if err != nil {
		clear(dst)
		return err
	}
	for _, p := range r.partial[direct:shards] {
		kernel.AddScaled(dst, 1, p)
	}
	return nil
}

// Parts is how many partial sums Step needs of an optimizer. One stream adds the shards in their order anyway.
func (r *Runner) Parts() int {
	if len(r.streams) == 1 {
		return 1
	}
	return maxShards
}

// Step updates the executable's parameters by the sum that Gradient would return, which stays on the device.
// After an error the optimizer needs an Upload.
func (r *Runner) Step(ctx context.Context, o device.Optimizer, step device.AdamStep, n int, load Load, idle Idle) error {
	if trainer, ok := r.streams[0].(device.Trainer); ok && r.groups(n) == 1 {
		if err := r.fill(ctx, r.streams[0], 0, n, load, idle); err != nil {
			return err
		}
		return trainer.Train(o, step)
	}
	if err := r.eachShard(ctx, n, load, idle, nil, func(s device.Stream, shard int) error { return s.Reduce(o, shard%r.Parts()) }); err != nil {
		return err
	}
	return o.Step(min(r.shards(n), r.Parts()), step)
}

func (r *Runner) shards(n int) int { return min(r.groups(n), maxShards) }

// eachShard calls collect with the stream that has just summed a shard's gradient.
func (r *Runner) eachShard(ctx context.Context, n int, load Load, idle Idle, read Read, collect func(s device.Stream, shard int) error) error {
	return r.each(ctx, r.shards(n), func(s device.Stream, shard int) error {
		s.ZeroGradient()
		for group := shard; group < r.groups(n); group += r.shards(n) {
			if err := r.accumulate(ctx, s, group, n, load, idle, read); err != nil {
				return err
			}
		}
		return collect(s, shard)
	})
}

// accumulate adds one group's gradient to its stream's.
func (r *Runner) accumulate(ctx context.Context, s device.Stream, group, n int, load Load, idle Idle, read Read) error {
	if err := r.fill(ctx, s, group, n, load, idle); err != nil {
		return err
	}
	if err := s.Run(); err != nil || read == nil {
		return err
	}
	first, last := r.span(group, n)
	return readAll(s, first, last, read)
}

// fill sets all lanes of a stream for one group.
func (r *Runner) fill(ctx context.Context, s device.Stream, group, n int, load Load, idle Idle) error {
	if err := watch.Pulse(ctx); err != nil {
		return err
	}
	first, last := r.span(group, n)
	return device.EachLane(r.lanes, r.loaders, func(_, lane int) error {
		if i := first + lane; i < last {
			return load(s, lane, i)
		}
		return idle(s, lane)
	})
}

func readAll(s device.Stream, first, last int, read Read) error {
	for i := first; i < last; i++ {
		if err := read(s, i-first, i); err != nil {
			return err
		}
	}
	return nil
}

func (r *Runner) groups(n int) int { return (n + r.lanes - 1) / r.lanes }

// span is the examples [first, last) of a group.
func (r *Runner) span(group, n int) (first, last int) {
	return group * r.lanes, min((group+1)*r.lanes, n)
}

// each calls work for the items 0..n-1, each goroutine with its own stream.
func (r *Runner) each(ctx context.Context, n int, work func(s device.Stream, item int) error) error {
	var next atomic.Int64
	g, ctx := errgroup.WithContext(ctx)
	busy := r.streams[:min(len(r.streams), n)]
	threads := device.NewThreads(r.threads, len(busy))
	for _, s := range busy {
		threads.Lend(s)
		g.Go(func() error {
			defer threads.Done()
			for {
				item := int(next.Add(1)) - 1
				if item >= n {
					return nil
				}
				if err := watch.Pulse(ctx); err != nil {
					return err
				}
				if err := work(s, item); err != nil {
					return err
				}
			}
		})
	}
	return g.Wait()
}
