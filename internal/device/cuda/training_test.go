//go:build cuda && linux

package cuda

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/conformance"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/unet"
)

func made[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// smallUNet has every block of the published networks, with adapters of a scale other than 1.
func smallUNet() (unet.Config, adapter.Spec) {
	c := unet.Defaults()
	c.SampleHeight, c.SampleWidth, c.InChannels, c.OutChannels, c.NumClassEmbeds = 4, 4, 1, 1, 3
	c.BlockOutChannels, c.LayersPerBlock, c.NormNumGroups, c.AttentionHeadDim = []int{16, 24}, 1, 4, 8
	c.DownBlockTypes, c.UpBlockTypes = []string{"DownBlock2D", "DownBlock2D"}, []string{"UpBlock2D", "UpBlock2D"}
	return c, adapter.Spec{Kind: adapter.LoDA, Rank: 4, Alpha: 2, Nonlinearity: adapter.SiLU, Targets: []string{adapter.TargetConv}, Classes: 2}
}

// TestAdaptersAreFused: a change in the order of package adapter's ops would keep all results, and lose the speed.
func TestAdaptersAreFused(t *testing.T) {
	config, spec := smallUNet()
	list, d := made(task.TrainList(config, spec, device.PerExample)), &gpu{Options: Options{Precision: BFloat16}, warpgroups: true}
	left := map[string]bool{}
	for _, op := range d.fuse(list, d.formats(list)).Ops {
		if slices.ContainsFunc(slices.Concat(op.Reads(), op.Writes()), func(v device.Value) bool { return v != device.NoValue && list.Shapes[v].H > 1 }) {
			left[fmt.Sprintf("%T", op)] = true
		}
	}
	for _, op := range []device.Op{&device.Convolution{}, &device.ConvolutionData{}, &device.ConvolutionWeights{}, &device.SiLU{}, &device.SiLUBackward{}, &device.Add{}, &device.AddChannels{}, &device.SumPixels{}} {
		if name := fmt.Sprintf("%T", op); left[name] {
			t.Errorf("%s has a kernel of its own; all are %v", name, slices.Sorted(maps.Keys(left)))
		}
	}
}

// privateStep returns a worker's task on seven images, with two copies of each.
func privateStep(t *testing.T, dev device.Device) *task.Gradient {
	config, spec := smallUNet()
	key := draws.New(draws.SeedKey(1, "private step"))
	base := made(denoiser.NewBase(config, key))
	a := made(adapter.Start(base, spec, key))
	weights, pixels := a.Flat(), make([]uint8, 7*16)
	for i, v := range spread(len(weights), 0.05) { // adapters start at zero, where half of the gradients vanish
		weights[i] += v
	}
	for i := range pixels {
		pixels[i] = uint8(i * i)
	}
	list, data := made(task.TrainList(config, spec, device.PerExample)), made(dataset.NewMemory(1, 4, 4, []string{"a", "b"}, pixels, []uint16{0, 1, 0, 1, 0, 1, 0}))
	g := &task.Gradient{
		Mechanism:  made(plan.New(plan.Spec{Phase: "finetune", SampleRate: 0.1, Nominal: 100, NoiseMultiplier: 1, ClipNorm: 1e-3, Dim: list.Trainable(), Steps: 1})),
		Executable: made(dev.Compile(list)), Lanes: dev.Lanes(), Time: config.TimeTable(100), Data: data, Units: dataset.EachImage(7), Copies: 2,
		Preparation: &diffusion.Preparation{
			Tables: made(diffusion.NewTables(diffusion.Cosine, 100)), Prediction: diffusion.Velocity, Codec: diffusion.Codec{Image: device.Shape{C: 1, H: 4, W: 4}, Factor: 1},
			Times: diffusion.Range{To: 100}, Mix: diffusion.LabelDrop(0.1), NoLabel: 2,
		},
	}
	if err := errors.Join(a.SetParams(g.Executable, list, base), g.Prepare(), g.SetParameters(task.EncodeParameters(1e-3, weights))); err != nil {
		t.Fatal(err)
	}
	return g
}

func sumOf(t *testing.T, g *task.Gradient, key byte, ids ...uint32) []int32 {
	t.Helper()
	sum := make([]int32, g.Mechanism.Dim+1)
	if err := g.Accumulate(context.Background(), 0, [32]byte{key}, ids, sum); err != nil {
		t.Fatal(err)
	}
	return sum
}

func relativeError[T int32 | float32](got, want []T) float64 {
	var difference, norm float64
	for i, w := range want {
		difference, norm = math.Hypot(difference, float64(got[i]-w)), math.Hypot(norm, float64(w))
	}
	return difference / norm
}

// TestAPrivateStepIsResident: the GPU draws the noise that device.Noise defines, as a function of plan, example and copy,
// and the sum that it holds is that of one share alone.
func TestAPrivateStepIsResident(t *testing.T) {
	want := sumOf(t, privateStep(t, conformance.AsResident(cpu.New())), 1, 0, 1, 2, 3, 4)
	for precision, most := range map[Precision]float64{Float32: 1e-4, BFloat16: 0.05} {
		g := privateStep(t, emulated(t, Options{Precision: precision, Lanes: 4}))
		got := sumOf(t, g, 1, 0, 1, 2, 3, 4)
		if e := relativeError(got, want); !(e <= most) {
			t.Errorf("%s: the sum differs from the processor's by %.2g", precision, e)
		}
		if precision == Float32 {
			continue
		}
		if e := relativeError(sumOf(t, g, 2, 0, 1, 2, 3, 4), want); e < 0.3 {
			t.Errorf("another plan's sum differs by only %.2g", e)
		}
		if err := g.Accumulate(context.Background(), 0, [32]byte{1}, []uint32{3, 4, 5, 6, 7}, slices.Clone(got)); err == nil {
			t.Fatal("the second micro-batch has a unit that does not exist, and does not fail")
		}
		if again := sumOf(t, g, 1, 4, 2, 0, 3, 1); !slices.Equal(again, got) {
			t.Error("a share has other bits in other lanes, after one that failed halfway")
		}
	}
}

// TestASummedGradientIsRoundedOnTheGPU to the integers that the host would make of it, in one sum for all streams.
func TestASummedGradientIsRoundedOnTheGPU(t *testing.T) {
	const scale, limit = 1 << 20, 50_000
	l := everyGradient(t, device.Summed, false)
	e := made(emulated(t, Options{Precision: SIMT, Lanes: 1}).Compile(l))
	for _, p := range l.Params() {
		must(t, e.SetParam(p.Name, spread(p.Len(), 0.3)))
	}
	streams := []*stream{made(e.NewStream()).(*stream), made(e.NewStream()).(*stream)}
	add := func(s *stream, weight float32) (finite bool) {
		s.ZeroGradient()
		must(t, errors.Join(s.SetInput("x", 0, spread(8*4*4, 1)), s.SetInput("weight", 0, []float32{weight}), s.Run()))
		return made(s.AddRounded(scale, limit))
	}
	if !add(streams[0], 1) || add(streams[1], float32(math.Inf(1))) {
		t.Error("a finite gradient is refused, or an infinite one is not")
	}
	got, want := make([]int32, l.Trainable()), make([]int32, l.Trainable())
	must(t, errors.Join(streams[0].HoldSum(), streams[1].HoldSum())) // that step is abandoned
	for i, s := range streams {
		add(s, float32(1+i))
		gradient := make([]float32, len(want))
		must(t, s.AddGradient(gradient))
		for k, g := range gradient {
			want[k] += int32(math.RoundToEven(min(max(float64(g)*scale, -limit), limit)))
		}
	}
	if must(t, streams[0].TakeSum(got)); !slices.Equal(got, want) || slices.Max(want) != 2*limit || streams[1].lanes.added {
		t.Errorf("the first stream has %v, want %v with numbers at the limit", got[:8], want[:8])
	}
}
