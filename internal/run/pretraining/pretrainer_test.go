package pretraining

import (
	"bytes"
	"context"
	"errors"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/internal/system/watch"
)

func sameBits(a, b []float32) bool {
	return slices.EqualFunc(a, b, func(x, y float32) bool { return math.Float32bits(x) == math.Float32bits(y) })
}

// stopAfter ends a training's context after some steps.
type stopAfter struct {
	watch.Quiet
	steps  int
	cancel func()
}

func (s stopAfter) Progress(p watch.Progress) {
	if p.Done == s.steps {
		s.cancel()
	}
}

// A pre-training that was stopped and goes on, with another number of threads,
// gives the bits of one that ran through.
func TestPretrainingResumesBitForBit(t *testing.T) {
	t.Parallel()
	for _, prototypes := range []bool{false, true} {
		whole := tinyPretrainer(t, prototypes, 1)
		start := slices.Clone(whole.weights)
		if err := whole.train(context.Background(), 0, t.TempDir(), watch.Quiet{}); err != nil {
			t.Fatal(err)
		}
		if sameBits(start, whole.weights) {
			t.Fatal("training changes nothing")
		}
		folder := t.TempDir()
		ctx, cancel := context.WithCancel(context.Background())
		first := tinyPretrainer(t, prototypes, 2)
		if err := first.train(ctx, 0, folder, stopAfter{steps: 3, cancel: cancel}); !errors.Is(err, context.Canceled) {
			t.Fatalf("error %v, want %v", err, context.Canceled)
		}
		second := tinyPretrainer(t, prototypes, 3)
		begin, err := second.load(filepath.Join(folder, pretrainState))
		if err != nil || begin != 3 {
			t.Fatalf("the checkpoint says step %d (error %v), want 3", begin, err)
		}
		if err := second.train(context.Background(), begin, folder, watch.Quiet{}); err != nil {
			t.Fatal(err)
		}
		if !sameBits(second.weights, whole.weights) || !sameBits(second.average.Average(), whole.average.Average()) {
			t.Errorf("prototypes %v: the resumed training gives other bits", prototypes)
		}
	}
}

// TestAStopThatSavesNothing: who stops a training whose state cannot be written is not told
// that it will go on.
func TestAStopThatSavesNothing(t *testing.T) {
	folder := t.TempDir()
	ctx, cancel := context.WithCancel(t.Context())
	gone := func() {
		if err := os.RemoveAll(folder); err != nil {
			t.Error(err)
		}
		cancel()
	}
	err := tinyPretrainer(t, false, 1).train(ctx, 0, folder, stopAfter{steps: 3, cancel: gone})
	if err == nil || errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "since its last checkpoint is lost") {
		t.Errorf("error %v", err)
	}
}

// slowly lets every step take four minutes, and notes after which there was a checkpoint.
type slowly struct {
	watch.Quiet
	state string
	saved *[]int
}

func (s slowly) Progress(p watch.Progress) {
	if _, err := os.Stat(s.state); err == nil {
		*s.saved = append(*s.saved, p.Done)
	}
	time.Sleep(4 * time.Minute)
}

// TestSlowStepsAreSaved: a large network takes hours for the steps after which a small one
// saves what it has.
func TestSlowStepsAreSaved(t *testing.T) {
	p, folder := tinyPretrainer(t, false, 1), t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		s := slowly{state: filepath.Join(folder, pretrainState), saved: new([]int)}
		if err := p.train(t.Context(), 0, folder, s); err != nil {
			t.Fatal(err)
		}
		if want := []int{3, 4, 5, 6}; !slices.Equal(*s.saved, want) {
			t.Errorf("there was a checkpoint after the steps %v, want %v", *s.saved, want)
		}
	})
}

// TestNoPictureIsLeftOut: a training that is stopped after a step and before its picture
// draws it when it goes on, the last one too.
func TestNoPictureIsLeftOut(t *testing.T) {
	t.Parallel()
	for _, steps := range []int{3, 6} {
		folder := t.TempDir()
		ctx, cancel := context.WithCancel(t.Context())
		first := mustPretrainer(t, "train:", "grids: 2\ntrain:")
		if err := first.train(ctx, 0, folder, stopAfter{steps: steps, cancel: cancel}); !errors.Is(err, context.Canceled) {
			t.Fatalf("error %v, want %v", err, context.Canceled)
		}
		second := mustPretrainer(t, "train:", "grids: 2\ntrain:")
		begin, err := second.load(filepath.Join(folder, pretrainState))
		if err != nil || begin != steps {
			t.Fatalf("the checkpoint says step %d (error %v), want %d", begin, err, steps)
		}
		if err := second.train(t.Context(), begin, folder, watch.Quiet{}); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"samples-3.png", "samples-6.png"} {
			if _, err := os.Stat(filepath.Join(folder, name)); err != nil {
				t.Errorf("stopped after step %d: %v", steps, err)
			}
		}
	}
}

// The integers are the gradient to within half a unit for each group, and from
// the second step on the unit is far below the largest coordinate.
func TestTheGridIsTheGradient(t *testing.T) {
	p, ctx := mustPretrainer(t, "batch: 8", "batch: 40", "images: 48", "images: 240"), context.Background()
	for i := range 4 {
		if err := p.differentiate(ctx, i); err != nil {
			t.Fatal(err)
		}
		plain, unit := make([]float32, len(p.weights)), math.Ldexp(1, p.exponent)
		load, idle := p.loader(i)
		if err := p.runner.Gradient(ctx, plain, p.batch, load, idle, nil); err != nil {
			t.Fatal(err)
		}
		var largest float64
		for k, g := range plain {
			largest = max(largest, math.Abs(float64(g)))
			if d := math.Abs(float64(p.sum[k])*unit - float64(g)); d > unit*float64(p.groups())/2+1e-5*math.Abs(float64(g))+1e-8 {
				t.Fatalf("step %d: coordinate %d is %v on the grid and %v without, %v units of %v apart", i, k, float64(p.sum[k])*unit, g, d/unit, unit)
			}
		}
		if bits := math.Log2(largest / unit); i > 0 && (bits < 20 || bits > 30) {
			t.Errorf("step %d: the largest coordinate has %.1f bits", i, bits)
		}
		if err := p.descend(i); err != nil {
			t.Fatal(err)
		}
	}
}

func TestPretrainingRefusesCheckpoints(t *testing.T) {
	path := filepath.Join(t.TempDir(), pretrainState)
	p := tinyPretrainer(t, false, 1)
	if begin, err := p.load(path); begin != 0 || err != nil {
		t.Errorf("without a checkpoint it begins at %d (error %v)", begin, err)
	}
	if err := p.save(path, 2); err != nil {
		t.Fatal(err)
	}
	another := tinyPretrainer(t, false, 1)
	another.hash = "another"
	if _, err := another.load(path); err == nil || !strings.Contains(err.Error(), "another config") {
		t.Errorf("a checkpoint of another config: error %v", err)
	}
	other := tinyPretrainer(t, true, 1)
	other.hash = p.hash
	if _, err := other.load(path); err == nil {
		t.Error("the checkpoint of another network is accepted")
	}
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	sections, err := checkpoint.Decode(content)
	if err != nil {
		t.Fatal(err)
	}
	lacking, err := checkpoint.Encode(slices.DeleteFunc(sections, func(s checkpoint.Section) bool { return s.Name == "exponent" }))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, lacking, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := p.load(path); err == nil || !strings.Contains(err.Error(), "is damaged") {
		t.Errorf("a checkpoint without its exponent: error %v", err)
	}
	if err := os.WriteFile(path, content[:len(content)-1], 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := p.load(path); err == nil || !strings.Contains(err.Error(), "damaged") {
		t.Errorf("a damaged checkpoint: error %v", err)
	}
}

// A training prototype is the mean of other drawings: with one drawing a class
// there is nothing but noise around zero.
func TestPublicPrototypesLeaveTheExampleOut(t *testing.T) {
	d, dst := draws.New(draws.SeedKey(1, "prototypes")), make([]float32, 64)
	for _, clusters := range []int{0, 4} {
		f := newPublicPrototypes(task.Source{Data: tinyImages(t, 3, 4)}, 8, clusters)
		for n := range uint64(20) {
			f.draw(dst, d.Stream(n, 0, draws.Prototype), 1, 1)
			for _, v := range dst {
				if v < -1 || v > -1+2*6*mostPrototypeNoise {
					t.Fatalf("%d clusters: a prototype of no other drawing holds %v", clusters, v)
				}
			}
		}
	}
}

// TestAClassWithoutImagesHasAPrototype: the pictures on the way show classes evenly, also
// those that no image has.
func TestAClassWithoutImagesHasAPrototype(t *testing.T) {
	images := tinyImages(t, 2, 4) // of the first two of three classes
	for _, clusters := range []int{0, 3} {
		newPublicPrototypes(task.Source{Data: images}, 8, clusters).draw(make([]float32, 64), draws.New(draws.SeedKey(1, "none")).Stream(0, 0, draws.Prototype), -1, 2)
	}
}

// With clusters the prototype of a dark image is mostly of dark ones; without, of
// both kinds that its class has.
func TestPublicPrototypesOfClusters(t *testing.T) {
	const n = 200
	pixels := make([]uint8, 64*n)
	for i := range n / 2 { // every second image is white
		copy(pixels[128*i:], bytes.Repeat([]byte{255}, 64))
	}
	images, err := dataset.NewMemory(1, 8, 8, []string{"a"}, pixels, make([]uint16, n))
	if err != nil {
		t.Fatal(err)
	}
	d := draws.New(draws.SeedKey(1, "clusters"))
	for clusters, want := range map[int]float64{0: 0.5, 16: 0.04} {
		f := newPublicPrototypes(task.Source{Data: images}, 8, clusters)
		var white, all float64
		for i := range uint64(4000) {
			for _, m := range f.others(d.Stream(i, 0, draws.Prototype), 1, 0) {
				if m == 1 {
					t.Fatal("the example is in its own prototype")
				}
				white += float64(1 - m%2)
				all++
			}
		}
		// Some 42,000 images, 10 a draw: a standard error of at most 0.008.
		if got := white / all; math.Abs(got-want) > 0.025 {
			t.Errorf("%d clusters: %.3f of the images are of the other kind, want %.2f", clusters, got, want)
		}
	}
}
