package simulation

import (
	"errors"
	"os/exec"
	"reflect"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// TestTimeFollowsTheLanes on a clock that stands still while anything computes.
func TestTimeFollowsTheLanes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gpu := must(cuda.New(must(Parse("1,1ms")).Driver(), cuda.Options{Precision: cuda.BFloat16, Lanes: 64}))
		if kind := gpu.Kind(); kind != "cuda-simulated-bf16-64" {
			t.Errorf("its device type is %s", kind)
		}
		b, shape := device.NewBuilder(), device.Shape{C: 8, H: 4, W: 4}
		b.Output("sum", b.Add(b.Input("x", shape), b.Input("y", shape)))
		list := must(b.Forward())
		for _, lanes := range []int{64, 16} {
			exe := must(device.Fit(gpu, lanes).Compile(list))
			began, out := time.Now(), make([]float32, shape.Len())
			var both sync.WaitGroup
			for range 2 {
				s := must(exe.NewStream())
				both.Go(func() {
					if err := s.Run(); err != nil {
						t.Error(err)
					}
				})
			}
			both.Wait()
			if took := time.Since(began); took != time.Duration(2*lanes)*time.Millisecond {
				t.Errorf("two streams of %d lanes take %v", lanes, took)
			}
			s := must(exe.NewStream())
			if err := errors.Join(s.Run(), s.Output("sum", lanes-1, out)); err != nil || out[0] < 0.05 || out[0] > 0.9 {
				t.Errorf("it answers %v: %v", out[0], err)
			}
			device.Close(exe)
		}
	})
}

// TestJoinedGPUsCanWhatOneCan: callers find optional methods by type assertions, and would do without them silently.
func TestJoinedGPUsCanWhatOneCan(t *testing.T) {
	gpu := must(cuda.New(Machine{Cards: 1}.Driver(), cuda.Options{Precision: cuda.SIMT, Lanes: 8}))
	joined, b := device.Join([]device.Device{gpu, gpu}), device.NewBuilder()
	x := b.Input("x", device.Shape{C: 8, H: 1, W: 1})
	b.Output("sum", b.Add(x, x))
	list := must(b.Forward())
	has := func(v any, name string) bool { return reflect.ValueOf(v).MethodByName(name).IsValid() }
	for method := range reflect.TypeOf(gpu).Methods() {
		// The self-check asks each card by itself for OnTwoBlocks.
		if !has(joined, method.Name) && method.Name != "OnTwoBlocks" {
			t.Errorf("joined GPUs lack %s", method.Name)
		}
	}
	all := must(joined.Compile(list))
	for method := range reflect.TypeOf(must(gpu.Compile(list))).Methods() {
		if !has(gpu, method.Name) && !has(all, method.Name) { // an executable embeds its GPU
			t.Errorf("the executable of joined GPUs lacks %s", method.Name)
		}
	}
}

// TestASmallCardGetsLessAndStopsNoOther: an example has 1 MiB of inputs and outputs, and needs as much in the arena.
func TestASmallCardGetsLessAndStopsNoOther(t *testing.T) {
	b := device.NewBuilder()
	b.Output("y", b.SiLU(b.Input("x", device.Shape{C: 8, H: 128, W: 128})))
	list := must(b.Forward())
	for _, c := range []struct {
		mebibytes      []int64
		lanes, streams int
	}{
		{[]int64{400, 400}, 64, 4}, {[]int64{400, 80}, 16, 4}, {[]int64{400, 40}, 64, 2}, {[]int64{2, 400}, 64, 2}, {[]int64{12}, 8, 1}, {[]int64{100, 14}, 8, 3},
		{[]int64{2, 2}, 8, 0},
	} {
		var gpus []device.Device
		for _, size := range c.mebibytes {
			gpus = append(gpus, must(cuda.New(Machine{Cards: 1, Memory: size << 20}.Driver(), cuda.Options{Precision: cuda.SIMT, Lanes: 64})))
		}
		dev := device.Within(device.Join(gpus), list)
		var streams []device.Stream
		exe, err := dev.Compile(list)
		if err == nil {
			for range exe.Memory().Streams(dev.Streams(8)) {
				streams = append(streams, must(exe.NewStream()))
			}
			device.Close(exe)
		}
		if dev.Lanes() != c.lanes || len(streams) != c.streams || errors.Is(err, device.ErrNoRoom) != (c.streams == 0) {
			t.Errorf("%v MiB: %d streams of %d lanes, want %d of %d: %v", c.mebibytes, len(streams), dev.Lanes(), c.streams, c.lanes, err)
		}
	}
}

// TestNoReleasedProgramHasIt: programs get their devices from package choice.
func TestNoReleasedProgramHasIt(t *testing.T) {
	for tags, want := range map[string]bool{"cuda": false, "simulated": true} {
		out, err := exec.Command("go", "list", "-e", "-deps", "-tags", tags, "github.com/dploda/dploda/internal/device/choice").Output()
		if err != nil || strings.Contains(string(out), "/simulation\n") != want {
			t.Errorf("with the tags %q it should be in the program: %v (%v)", tags, want, err)
		}
	}
}
