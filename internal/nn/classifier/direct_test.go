package classifier

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/nn/augment"
	"github.com/dploda/dploda/internal/nn/draws"
)

// directRig computes a Direct's gradients of random images.
type directRig struct {
	*testing.T
	*Direct
	exe device.Executable
}

func (r directRig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func newDirectRig(t *testing.T, shape device.Shape) directRig {
	r := directRig{T: t}
	var err error
	r.Direct, err = NewDirect(shape, 3)
	r.must(err)
	r.exe, err = choice.Current().Compile(r.List)
	r.must(err)
	return r
}

// last is loss and gradient of the last of some examples in one group, of their copy k.
func (r directRig) last(weights []float32, k int, ids ...uint32) (loss float64, gradient []float32) {
	r.must(r.exe.SetTrainable(weights))
	s, err := r.exe.NewStream()
	r.must(err)
	d := draws.New(draws.SeedKey(1, "test"))
	for lane, id := range ids {
		image, pixels := make([]uint8, r.Shape.Len()), d.Stream(uint64(id), 0, draws.Noise)
		for i := range image {
			image[i] = uint8(pixels.Intn(256))
		}
		r.must(r.Feed(s, lane, d, id, k, image, int(id)%3))
		r.must(s.SetInput(weightInput, lane, []float32{1}))
	}
	r.must(s.Run())
	out, gradient := []float32{0}, make([]float32, len(weights))
	r.must(s.Output(lossOutput, len(ids)-1, out))
	r.must(s.Gradient(len(ids)-1, gradient))
	return float64(out[0]), gradient
}

func TestDirectGradientsAreThoseOfBatchesOfOne(t *testing.T) {
	for _, shape := range []device.Shape{{C: 1, H: 28, W: 28}, {C: 1, H: 8, W: 8}, {C: 3, H: 37, W: 64}, {C: 1, H: 64, W: 9}} {
		r := newDirectRig(t, shape)
		r.Augment, r.Mirror = augment.Digits(), true
		weights := r.Initial(1)
		_, alone := r.last(weights, 0, 7)
		_, among := r.last(weights, 0, 1, 2, 3, 4, 7)
		_, second := r.last(weights, 1, 7)
		if !slices.Equal(alone, among) {
			t.Errorf("%v: an example's gradient depends on its company", shape)
		}
		if slices.Equal(alone, second) {
			t.Errorf("%v: two copies are the same", shape)
		}
	}
}

// TestDirectGradientIsTheLosses moves each tensor along its own gradient.
func TestDirectGradientIsTheLosses(t *testing.T) {
	r := newDirectRig(t, device.Shape{C: 1, H: 28, W: 28})
	weights := r.Initial(1)
	_, gradient := r.last(weights, 0, 7)
	for _, p := range r.List.Params() {
		own, square := gradient[p.Offset:p.Offset+p.Len()], 0.0
		for _, g := range own {
			square += float64(g) * float64(g)
		}
		const step = 2e-3
		norm := math.Sqrt(square)
		at := func(step float64) float64 {
			moved := slices.Clone(weights)
			for i, g := range own {
				moved[p.Offset+i] += float32(step * float64(g) / norm)
			}
			loss, _ := r.last(moved, 0, 7)
			return loss
		}
		if slope := (at(step) - at(-step)) / (2 * step); !(math.Abs(slope-norm) <= 0.01*norm) {
			t.Errorf("%s: the loss rises by %v along a gradient of length %v", p.Name, slope, norm)
		}
	}
}

func TestAClassifiersFileOpensAsItsOwnNetworkAlone(t *testing.T) {
	r := newDirectRig(t, device.Shape{C: 1, H: 8, W: 8})
	file, err := r.Encode(r.Initial(1))
	r.must(err)
	c, err := r.Open(file, choice.Current(), 1)
	r.must(err)
	if !slices.Equal(c.weights, r.Initial(1)) {
		t.Error("other weights come back")
	}
	for want, other := range map[string]Spec{"it is no cnn": {CNN, r.Shape, 3}, "no tensor linear.weight": {Tanh, r.Shape, 4}} {
		if _, err := other.Open(file, choice.Current(), 1); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

func FuzzOpenClassifier(f *testing.F) {
	direct, err := NewDirect(device.Shape{C: 1, H: 8, W: 8}, 2)
	if err != nil {
		f.Fatal(err)
	}
	file, _ := direct.Encode(direct.Initial(1))
	f.Add(file)
	f.Fuzz(func(t *testing.T, file []byte) {
		if c, err := direct.Open(file, choice.Current(), 1); err == nil && len(c.weights) != c.Parameters() {
			t.Errorf("%d weights", len(c.weights))
		}
	})
}
