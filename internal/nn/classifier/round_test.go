package classifier

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/nn/augment"
)

// coldPool gives each piece to a worker that has seen no other.
type coldPool struct {
	size, threads int
	pieces, bytes atomic.Int64
	images        Images // under any name
}

func (p *coldPool) Size() int { return p.size }

func (p *coldPool) Do(ctx context.Context, piece []byte) ([]byte, error) {
	p.pieces.Add(1)
	p.bytes.Add(int64(len(piece)))
	preloaded := func(string) (Images, error) { return p.images, nil }
	return (&Worker{Device: cpu.New(), Threads: p.threads, Preloaded: preloaded}).Do(ctx, piece)
}

func TestReplicasResumeToTheSameBitsInAnyPool(t *testing.T) {
	t.Parallel()
	images, c := makeBars(100, 1, 8, 1), quick(1)
	c.Batch, c.HoldOut, c.Replicas, c.Augment = 3, 0.2, 8, augment.Digits() // 27 steps an epoch, the last one short
	c.Epochs = leastSteps/27 + 1
	late, err := newTrainer(cpu.New(), images, c)
	if err != nil {
		t.Fatal(err)
	}
	late.Step = (c.Epochs - 3) * 27
	var checkpoints [][]byte
	c.Resume, c.Checkpoint = encode(late.progress), func(progress []byte) error {
		checkpoints = append(checkpoints, progress)
		return nil
	}
	want := train(t, images, c)
	if want.Epoch != c.Epochs {
		t.Fatalf("epoch %d of %d is chosen: the replicas' steps do not show", want.Epoch, c.Epochs)
	}
	c.Checkpoint = nil
	for i, pool := range []*coldPool{{size: 1, threads: 3}, {size: 3, threads: 1}, {size: 8, threads: 2}} {
		steps := 0
		c.Pool, c.Resume, c.Observe = pool, checkpoints[i], func(int, int) { steps++ }
		got := train(t, images, c)
		if int(pool.pieces.Load()) < 2*pool.size-1 || steps != (3-i)*27 {
			t.Errorf("%d workers got %d pieces and took %d steps", pool.size, pool.pieces.Load(), steps)
		}
		if !slices.Equal(got.weights, want.weights) || !slices.Equal(predict(t, got, images), predict(t, want, images)) {
			t.Errorf("%d workers train another classifier", pool.size)
		}
	}
	if c.Replicas = 1; slices.Equal(train(t, images, c).weights, want.weights) {
		t.Error("one replica trains the same classifier as eight")
	}
	c.Resume = c.Resume[:100]
	if _, err := Train(t.Context(), nil, images, c); err == nil {
		t.Error("a checkpoint that is cut off was taken")
	}
}

func TestWorkersSkipAugmentationWithItsProbability(t *testing.T) {
	t.Parallel()
	weights := func(a augment.Affine, skip float64) []float32 {
		c := quick(1)
		c.Epochs, c.Augment, c.AugmentSkip, c.Pool = 1, a, skip, &coldPool{size: 1, threads: 1}
		return train(t, makeBars(40, 1, 8, 1), c).weights
	}
	plain, half := weights(augment.Affine{}, 0), weights(augment.Digits(), 0.5)
	if !slices.Equal(weights(augment.Digits(), 1), plain) {
		t.Error("at 1, some images are augmented")
	}
	if slices.Equal(half, plain) || slices.Equal(half, weights(augment.Digits(), 0)) {
		t.Error("at 0.5, no image is augmented, or the key is ignored")
	}
}

func TestAWorkerRefusesATruncatedPiece(t *testing.T) {
	c := DefaultConfig(4, 1)
	trainer, err := newTrainer(cpu.New(), makeBars(100, 1, 8, 1), c)
	if err != nil {
		t.Fatal(err)
	}
	d := trainer.shard([]int{0, 1}, 0, 1, 1)
	p := &piece{Spec: trainer.net.spec(), start: trainer.State, Batch: c.Batch, Shards: []shard{d, d}}
	if err := p.load(trainer.images); err != nil {
		t.Fatal(err)
	}
	body, d := marshal(p), p.Shards[0]
	worker := Worker{Device: cpu.New(), Threads: 1}
	for _, missing := range []int{0, 1, len(d.pixels), 2*len(d.pixels) + 1} {
		if _, err := worker.Do(t.Context(), body[:len(body)-missing]); (err != nil) != (missing > 0) {
			t.Errorf("%d bytes are missing: %v", missing, err)
		}
	}
}

func TestPreloadedImagesDoNotTravelAndChangeNoBit(t *testing.T) {
	t.Parallel()
	images, c := makeBars(40, 1, 16, 1), quick(1)
	sent, preloaded := &coldPool{size: 2, threads: 1}, &coldPool{size: 2, threads: 1, images: images}
	c.Epochs, c.Batch, c.HoldOut, c.Pool = 1, 10, 0.25, sent
	want := train(t, images, c)
	c.Pool, c.Preloaded = preloaded, "bars"
	if !slices.Equal(train(t, images, c).weights, want.weights) {
		t.Error("preloaded images train another classifier")
	}
	if saved := sent.bytes.Load() - preloaded.bytes.Load(); saved < 40*16*16 {
		t.Errorf("only %d bytes are saved", saved)
	}
	preloaded.images = makeBars(8, 1, 16, 1)
	if _, err := Train(t.Context(), nil, images, c); err == nil {
		t.Error("workers that lack images trained")
	}
}

// The changes here are far below the weights' resolution in bfloat16.
func TestACompressedRoundKeepsSmallChanges(t *testing.T) {
	t.Parallel()
	c := quick(1)
	c.LR, c.Batch = 1e-5, 10
	var weights [3][]float32 // at the start, after an exact round and after a compressed one
	for replicas := range weights {
		tr, err := newTrainer(cpu.New(), makeBars(40, 1, 8, 1), c)
		if err != nil {
			t.Fatal(err)
		}
		start, failed := tr.start(replicas)
		p := piece{Spec: tr.net.spec(), start: start, Replicated: replicas != 1, Batch: c.Batch, Shards: []shard{tr.shard(tr.trained, 0, 4, 1)}}
		done, err := p.do(t.Context(), tr.pool, tr.images)
		if err := errors.Join(failed, err); err != nil {
			t.Fatal(err)
		}
		switch replicas {
		case 1:
			tr.State = done.states[0]
		case 2:
			failed = tr.average(done.states)
		}
		if weights[replicas], err = tr.floats(tr.State.Weights); err != nil || failed != nil {
			t.Fatal(err, failed)
		}
	}
	var change, deviation float64
	for i, exact := range weights[1] {
		change += math.Abs(float64(exact - weights[0][i]))
		deviation += math.Abs(float64(exact - weights[2][i]))
	}
	if !(deviation < change/10) {
		t.Errorf("the compressed round deviates by %g from a change of %g", deviation, change)
	}
}

// Trainings without replicas are in stored runs, and keep their rates.
func TestOnlyReplicasChangeTheLearningRate(t *testing.T) {
	for replicas, want := range map[int][2]float64{1: {1, 1}, 8: {1.0 / warmUpSteps, 1.525}} {
		c := quick(1)
		c.Epochs, c.Batch, c.Replicas = leastSteps, 1, replicas
		tr, err := newTrainer(cpu.New(), makeBars(40, 1, 8, 1), c)
		if err != nil {
			t.Fatal(err)
		}
		for i, step := range []int{0, 4 * tr.perEpoch} {
			tr.Step = step
			_, stride := tr.nextRound()
			if got := float64(tr.shard(tr.trained, step, step+1, stride).Rates[0]) / c.LR; math.Abs(got/want[i]-1) > 1e-3 {
				t.Errorf("%d replicas, step %d: %v times the rate, want %v", replicas, step, got, want[i])
			}
		}
	}
}
