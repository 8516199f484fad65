package classifier

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/model/augment"
)

// coldPool gives each piece to a worker that has seen no other.
type coldPool struct {
	size, threads int
	pieces        atomic.Int64
}

func (p *coldPool) Size() int { return p.size }

func (p *coldPool) Do(ctx context.Context, piece []byte) ([]byte, error) {
	p.pieces.Add(1)
	return (&Worker{Device: cpu.New(), Threads: p.threads}).Do(ctx, piece)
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
	body := piece{Spec: trainer.net.spec(), Start: trainer.State, Batch: c.Batch, Shards: []shard{d, d}}.marshal()
	worker := Worker{Device: cpu.New(), Threads: 1}
	for _, missing := range []int{0, 1, len(d.pixels), 2*len(d.pixels) + 1} {
		if _, err := worker.Do(t.Context(), body[:len(body)-missing]); (err != nil) != (missing > 0) {
			t.Errorf("%d bytes are missing: %v", missing, err)
		}
	}
}
