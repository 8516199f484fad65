package classifier

import (
	"context"
	"errors"
	"math"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/numeric/warp"
	"github.com/dploda/dploda/internal/nn/augment"
	"github.com/dploda/dploda/internal/nn/draws"
)

// bars are images of a bright bar at a random place on noise; the label says
// whether it is horizontal, vertical or diagonal. Class means tell nothing.
type bars struct {
	c, side int
	pixels  [][]uint8
	labels  []int
}

const barClasses = 3

func makeBars(n, c, side int, seed uint64) *bars {
	b := &bars{c: c, side: side}
	d := draws.New(draws.SeedKey(seed, "bars"))
	for i := range n {
		s := d.Stream(uint64(i), 0, draws.Noise)
		label, at := i%barClasses, s.Intn(side)
		image := make([]uint8, c*side*side)
		for j := range image {
			y, x := j/side%side, j%side
			on := [barClasses]bool{y == at, x == at, (x+y+at)%side == 0}[label]
			image[j] = uint8(s.Intn(60))
			if on {
				image[j] += 180
			}
		}
		b.pixels, b.labels = append(b.pixels, image), append(b.labels, label)
	}
	return b
}

func (b *bars) Len() int             { return len(b.labels) }
func (b *bars) Shape() (c, h, w int) { return b.c, b.side, b.side }
func (b *bars) Image(i int) []uint8  { return b.pixels[i] }
func (b *bars) Label(i int) int      { return b.labels[i] }

func quick(threads int) Config {
	return Config{Network: CNN, Classes: barClasses, Epochs: 6, Batch: 30, LR: 5e-3, Seed: 1, Threads: threads}
}

func train(t *testing.T, images Images, c Config) *Classifier {
	t.Helper()
	got, err := Train(context.Background(), cpu.New(), images, c)
	if err != nil {
		t.Fatal(err)
	}
	return got
}

func predict(t *testing.T, c *Classifier, images Images) []int {
	t.Helper()
	predicted, err := c.Predict(context.Background(), images)
	if err != nil {
		t.Fatal(err)
	}
	return predicted
}

func TestClassifierLearnsWhatCentroidsCannot(t *testing.T) {
	for _, shape := range []struct{ c, side int }{{1, 8}, {3, 9}} {
		images, fresh := makeBars(240, shape.c, shape.side, 1), makeBars(99, shape.c, shape.side, 2)
		if got := Accuracy(fresh, predict(t, train(t, images, quick(2)), fresh)); got < 0.95 {
			t.Errorf("%d channels of side %d: accuracy %v on fresh images", shape.c, shape.side, got)
		}
		if got := Accuracy(fresh, FitCentroids(images, barClasses).Predict(fresh)); got > 0.7 {
			t.Errorf("nearest centroid reaches %v: the task is too easy to show anything", got)
		}
	}
}

// logitBits trains on bars and returns the weights' effect on a few images.
func logitBits(t *testing.T, c Config) []uint32 {
	t.Helper()
	fresh := makeBars(16, 1, 9, 2)
	got := train(t, makeBars(50, 1, 9, 1), c)
	s, err := got.exe.NewStream()
	if err != nil {
		t.Fatal(err)
	}
	var bits []uint32
	for i := range fresh.Len() {
		scores := make([]float32, barClasses)
		if err := errors.Join(setImage(s, i, fresh.Image(i), warp.Identity()), s.Run(), s.Output(logits, i, scores)); err != nil {
			t.Fatal(err)
		}
		for _, v := range scores {
			bits = append(bits, math.Float32bits(v))
		}
	}
	return bits
}

func TestSameBitsForAnyThreads(t *testing.T) {
	c := quick(1)
	c.Epochs, c.Augment, c.HoldOut = 2, augment.Digits(), 0.2
	want := logitBits(t, c)
	for _, threads := range []int{2, 5} {
		c.Threads = threads
		if !slices.Equal(logitBits(t, c), want) {
			t.Errorf("%d threads train another classifier than one", threads)
		}
	}
	c.Seed = 2
	if slices.Equal(logitBits(t, c), want) {
		t.Error("another seed trains the same classifier")
	}
}

// TestHeldOutImagesChooseTheEpoch gives the held-out images wrong labels, so
// that the more the network learns the worse it does on them: an early epoch
// must be chosen. The test above holds that the last epoch is above 0.95.
func TestHeldOutImagesChooseTheEpoch(t *testing.T) {
	images, fresh := makeBars(240, 1, 8, 1), makeBars(90, 1, 8, 2)
	c := quick(2)
	c.HoldOut = 0.3
	order := draws.New(draws.SeedKey(c.Seed, "classifier")).Stream(math.MaxUint64, 0, draws.Shuffle).Perm(240)
	for _, i := range order[:72] {
		images.labels[i] = (images.labels[i] + 1) % barClasses
	}
	seen := 0
	c.Observe = func(step, steps int) {
		seen++
		if step != seen || steps != 6*6 { // 168 images in batches of 30
			t.Fatalf("step %d of 36 was announced as %d of %d", seen, step, steps)
		}
	}
	chosen := train(t, images, c)
	if seen != 36 {
		t.Errorf("%d steps were observed, want 36", seen)
	}
	if got := Accuracy(fresh, predict(t, chosen, fresh)); got > 0.9 {
		t.Errorf("accuracy %v: the held-out images did not choose the epoch", got)
	}
	if chosen.Epoch == c.Epochs || !slices.Equal(chosen.HeldOut, order[:72]) {
		t.Errorf("epoch %d was chosen, %d images were held out", chosen.Epoch, len(chosen.HeldOut))
	}
	c.Last, c.Observe = true, nil
	last := train(t, images, c)
	if got := Accuracy(fresh, predict(t, last, fresh)); got < 0.9 || last.Epoch != c.Epochs || len(last.HeldOut) != 72 {
		t.Errorf("the last epoch, with %d of %d images held out, is %d and reaches %v", len(last.HeldOut), images.Len(), last.Epoch, got)
	}
}

// TestTheLaterOfEqualEpochsIsChosen: one held-out image is soon always classified
// rightly; the rate falls, so the last weights are the better ones.
func TestTheLaterOfEqualEpochsIsChosen(t *testing.T) {
	c := quick(2)
	c.HoldOut = 1.5 / 240
	if got := train(t, makeBars(240, 1, 8, 1), c); got.Epoch != c.Epochs || len(got.HeldOut) != 1 {
		t.Errorf("epoch %d of %d was chosen on %d images", got.Epoch, c.Epochs, len(got.HeldOut))
	}
}

func TestEnoughFlawlessImagesEndTheTraining(t *testing.T) {
	images := makeBars(240, 1, 8, 1)
	for enough, early := range map[int]bool{0: false, 24: true, 25: false} {
		c, whole := quick(1), false
		c.HoldOut, c.Enough = 0.1, enough
		c.Observe = func(step, steps int) { whole = step == steps }
		if got := train(t, images, c); whole == early || early && got.Epoch >= c.Epochs {
			t.Errorf("with %d of 24 held-out images enough: all steps taken %t, epoch %d chosen", enough, whole, got.Epoch)
		}
	}
}

func TestNetworkOfDPDM(t *testing.T) {
	n, err := newNet(CNN, device.Shape{C: 1, H: 28, W: 28}, 10)
	if err != nil {
		t.Fatal(err)
	}
	if got := n.gradient.Trainable(); got != 104_202 {
		t.Errorf("%d parameters, want 104202", got)
	}
	if got := n.forward.FLOPs() / 1_000_000; got != 12 {
		t.Errorf("%d MFLOP forward, want 12", got)
	}
	flat := n.initial(draws.New(draws.SeedKey(1, "")))
	for _, p := range n.gradient.Params() {
		values := flat[p.Offset : p.Offset+p.Len()]
		if lo, hi := slices.Min(values), slices.Max(values); !(lo < 0 && hi > 0 && hi < 0.34) {
			t.Errorf("%s starts in [%v, %v]", p.Name, lo, hi)
		}
	}
	for _, side := range []int{8, 9, 32, 64} {
		if _, err := newNet(CNN, device.Shape{C: 3, H: side, W: side}, 5); err != nil {
			t.Errorf("side %d: %v", side, err)
		}
	}
}

func TestImpossibleTrainingIsRefused(t *testing.T) {
	for name, change := range map[string]func(*Config, *bars){
		"no epochs":      func(c *Config, _ *bars) { c.Epochs = 0 },
		"no batch":       func(c *Config, _ *bars) { c.Batch = 0 },
		"no rate":        func(c *Config, _ *bars) { c.LR = 0 },
		"no threads":     func(c *Config, _ *bars) { c.Threads = 0 },
		"all held out":   func(c *Config, _ *bars) { c.HoldOut = 1 },
		"too few labels": func(c *Config, _ *bars) { c.Classes = 2 },
		"one class":      func(c *Config, b *bars) { c.Classes = 1; clear(b.labels) },
		"augmentation":   func(c *Config, _ *bars) { c.Augment.Scale = 1 },
		"no network":     func(c *Config, _ *bars) { c.Network = "" },
		"tiny images":    func(_ *Config, b *bars) { *b = *makeBars(9, 1, 7, 1) },
		"huge images":    func(_ *Config, b *bars) { *b = *makeBars(1, 1, 513, 1) },
		"no images":      func(_ *Config, b *bars) { *b = *makeBars(0, 1, 8, 1) },
		"divergence":     func(c *Config, _ *bars) { c.LR = 1e30 },
	} {
		c, b := quick(1), makeBars(60, 1, 8, 1)
		c.Epochs = 2
		change(&c, b)
		if _, err := Train(context.Background(), cpu.New(), b, c); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
	c := quick(1)
	c.Epochs = 1
	trained := train(t, makeBars(30, 1, 8, 1), c)
	if _, err := trained.Predict(context.Background(), makeBars(3, 1, 9, 1)); err == nil {
		t.Error("images of another size were classified")
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if _, err := Train(ctx, cpu.New(), makeBars(30, 1, 8, 1), c); !errors.Is(err, context.Canceled) {
		t.Errorf("a cancelled training returned %v", err)
	}
}

// BenchmarkTrain28 is one epoch of 640 images; "images/s" by the wall clock.
func BenchmarkTrain28(b *testing.B) {
	for _, network := range Networks {
		b.Run(string(network), func(b *testing.B) {
			images := makeBars(640, 1, 28, 1)
			c := DefaultConfig(10, 2)
			c.Network, c.Epochs = network, 1
			for range b.N {
				if _, err := Train(context.Background(), cpu.New(), images, c); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(640*float64(b.N)/b.Elapsed().Seconds(), "images/s")
		})
	}
}
