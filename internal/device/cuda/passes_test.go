//go:build cuda && linux

package cuda

import (
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"testing"

	"github.com/dploda/dploda/internal/device"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// everyGradient has each op that leaves a parameter's gradient, a weight that two ops share, and
// one so wide that a part of its summed gradient has two of four lanes.
func everyGradient(t *testing.T, mode device.GradMode, wide bool) *device.OpList {
	b := device.NewBuilder()
	shape := device.Shape{C: 8, H: 4, W: 4}
	w := b.Param("w", true, 8, 8, 3, 3)
	x := b.Conv2D(b.Input("x", shape), w, b.Param("bias", true, 8), device.Pad(1))
	class := b.Embedding(b.Param("table", true, 2, 8), b.Index("class", 2))
	if wide {
		class = b.Linear(b.Linear(class, b.Param("up", true, 256*128, 8), device.NoParam), b.Param("down", false, 8, 256*128), device.NoParam)
	}
	x = b.GroupNorm(b.AddChannels(x, class), b.Param("gamma", true, 8), b.Param("beta", true, 8), 2, 1e-5, true)
	y := b.Conv2D(b.Attention(x, x, x, 1), w, device.NoParam, device.Pad(1))
	b.Output("y", y)
	l, err := b.Gradient(b.MSE(y, b.Input("target", shape), b.Input("weight", device.Shape{C: 1, H: 1, W: 1})), mode)
	must(t, err)
	return l
}

// TestPassesChangeNoBit of outputs, of the examples' gradients and of their sum, over two runs.
func TestPassesChangeNoBit(t *testing.T) {
	const lanes = 4
	for name, c := range map[string]struct {
		precision Precision
		mode      device.GradMode
		wide      bool
		passes    []int
	}{
		"per example":        {BFloat16, device.PerExample, false, []int{4, 2, 1}},
		"per example, SIMT":  {SIMT, device.PerExample, false, []int{4, 2, 1}},
		"summed":             {BFloat16, device.Summed, false, []int{4, 2, 1}},
		"parts of two lanes": {SIMT, device.Summed, true, []int{4, 2}},
	} {
		t.Run(name, func(t *testing.T) {
			l := everyGradient(t, c.mode, c.wide)
			compiled, err := emulated(t, Options{Precision: c.precision, Lanes: lanes}).Compile(l)
			must(t, err)
			e := compiled.(*executable)
			for _, p := range l.Params() {
				must(t, e.SetParam(p.Name, spread(p.Len(), 0.3)))
			}
			var want []float32
			var passes []int
			for _, plan := range e.plans {
				e.plans = []*compiler{plan}
				got := runTwice(t, e)
				if want == nil {
					want = got
				}
				if !slices.Equal(got, want) || got[len(got)-1] == 0 {
					t.Errorf("passes of %d lanes give other bits than one of %d, or no gradient", plan.pass, lanes)
				}
				passes = append(passes, plan.pass)
			}
			if !slices.Equal(passes, c.passes) {
				t.Errorf("passes may have %v lanes, want %v", passes, c.passes)
			}
		})
	}
}

// runTwice returns the outputs of examples that all differ, and then their gradients.
func runTwice(t *testing.T, e *executable) (all []float32) {
	s, err := e.NewStream()
	must(t, err)
	for lane := range e.Lanes() {
		for i, in := range e.list.Inputs {
			must(t, s.SetInput(in.Name, lane, spread(e.list.Shapes[in.Value].Len()+lane+i+1, 1)[lane+i+1:]))
		}
		must(t, s.SetIndex("class", lane, min(lane, 1)))
	}
	must(t, s.Run())
	s.(*stream).Poison()
	s.(*stream).Profile()
	must(t, s.Run())
	for lane := range e.Lanes() {
		y := make([]float32, e.outputs["y"].size)
		must(t, s.Output("y", lane, y))
		all = append(all, y...)
	}
	gradient := make([]float32, e.list.Trainable())
	if e.list.Mode == device.Summed {
		must(t, s.AddGradient(gradient))
		return append(all, gradient...)
	}
	for lane := range e.Lanes() {
		must(t, s.Gradient(lane, gradient))
		all = append(all, gradient...)
	}
	return all
}

// widening has an image of one channel for its input, and so many between.
func widening(t *testing.T, channels, side int) *device.OpList {
	b := device.NewBuilder()
	x := b.Linear(b.Input("x", device.Shape{C: 1, H: side, W: side}), b.Param("up", false, channels, 1), device.NoParam)
	b.Output("y", b.Linear(b.SiLU(x), b.Param("down", false, 1, channels), device.NoParam))
	l, err := b.Forward()
	must(t, err)
	return l
}

// openStreams opens those of a worker, and returns the lanes of their passes.
func openStreams(t *testing.T, l *device.OpList, lanes int) (passes []int, err error) {
	e, err := emulated(t, Options{Precision: Float32, Lanes: lanes}).Compile(l)
	if err != nil {
		return nil, err
	}
	for range e.Memory().Streams(mostStreams) {
		s, err := e.NewStream()
		if err != nil {
			return nil, err
		}
		defer runtime.KeepAlive(s)
		passes = append(passes, s.(*stream).plan.pass)
	}
	return passes, nil
}

// TestPassesFollowTheMemory: 256 examples of 1 MiB each on a GPU of 256 MiB.
func TestPassesFollowTheMemory(t *testing.T) {
	t.Setenv("DPLODA_EMULATION_MEMORY", strconv.Itoa(256<<20))
	if passes, err := openStreams(t, widening(t, 128, 32), 256); err != nil || slices.Max(passes) > 64 || slices.Min(passes) < 16 {
		t.Errorf("passes of %v lanes: %v", passes, err)
	}
	if passes, err := openStreams(t, widening(t, 8, 4), 256); err != nil || slices.Min(passes) != 256 {
		t.Errorf("a small network has passes of %v lanes: %v", passes, err)
	}
}

// TestValuesBeyond31Bits: 256 tiles of Stable Diffusion's autoencoder have 2³¹ numbers in a layer.
func TestValuesBeyond31Bits(t *testing.T) {
	plans, err := emulated(t, Options{Precision: Float32, Lanes: 256}).(*gpu).plans(widening(t, 128, 256), 256)
	if err != nil || plans[0].pass != 128 {
		t.Errorf("%d plans: %v", len(plans), err)
	}
}

// TestTooLargeAMicroBatch: where inputs and outputs alone have no room, the error names a
// micro-batch that has.
func TestTooLargeAMicroBatch(t *testing.T) {
	t.Setenv("DPLODA_EMULATION_MEMORY", strconv.Itoa(64<<20))
	b := device.NewBuilder()
	b.Output("y", b.SiLU(b.Input("x", device.Shape{C: 16, H: 32, W: 32}))) // 128 KiB an example
	l, err := b.Forward()
	must(t, err)
	_, err = openStreams(t, l, 1024)
	fits := regexp.MustCompile(`^too little memory on GPU 0: this network needs 0\.\d GB, and 0\.\d are free; add the option batch=(\d+) to --device$`).FindStringSubmatch(fmt.Sprint(err))
	if fits == nil {
		t.Fatal(err)
	}
	n, _ := strconv.Atoi(fits[1])
	if _, err := openStreams(t, l, n); err != nil || n < 64 {
		t.Errorf("%d examples: %v", n, err)
	}
}
