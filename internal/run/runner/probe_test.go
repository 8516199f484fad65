package runner

import (
	"errors"
	"math"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/dploda/dploda/internal/device"
)

// faulty is a device whose executables hear of new trainable parameters in
// their own way.
type faulty struct {
	device.Device
	setTrainable func(exe device.Executable, list *device.OpList, flat []float32) error
}

func (f faulty) Compile(l *device.OpList) (device.Executable, error) {
	exe, err := f.Device.Compile(l)
	return &faultyExecutable{exe, l, f}, err
}

type faultyExecutable struct {
	device.Executable
	list   *device.OpList
	device faulty
}

func (e *faultyExecutable) SetTrainable(flat []float32) error {
	return e.device.setTrainable(e.Executable, e.list, flat)
}

func TestProbe(t *testing.T) {
	t.Parallel()
	drift := float32(0)
	for _, tc := range []struct {
		name, want string
		fault      func(exe device.Executable, list *device.OpList, flat []float32) error
	}{
		{name: "a sound device"},
		{name: "a device that ignores new weights", want: "lora_A.weight gets no gradient", fault: func(device.Executable, *device.OpList, []float32) error {
			return nil // up-projections stay at zero
		}},
		{name: "a device whose frozen weights move", want: "frozen base changes", fault: func(exe device.Executable, list *device.OpList, flat []float32) error {
			for _, p := range list.Params() {
				if p.Name == "conv_out.bias" {
					drift += 0.5
					if err := exe.SetParam(p.Name, []float32{drift}); err != nil {
						return err
					}
				}
			}
			return exe.SetTrainable(flat)
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r := tinyRun(t)
			if tc.fault != nil {
				r.dev = faulty{r.dev, tc.fault}
			}
			err := probe(t.Context(), r.Plan, r.dev, newExecutor(r.Spec, r.opts).probeThreads)
			if tc.want == "" && err != nil {
				t.Error(err)
			}
			if tc.want != "" && (err == nil || !strings.Contains(err.Error(), tc.want)) {
				t.Errorf("error %v should say %q", err, tc.want)
			}
		})
	}
}

// Every kind of adapter that a config may choose trains all that it names.
func TestProbePassesEveryAdapter(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"lora, rank: 2, alpha: 1", "full", "none, targets: []", "loda, rank: 1, alpha: 1, nonlinearity: relu"} {
		r := tinyRun(t, "loda, rank: 2, alpha: 2", kind, "batch: 16", everyone)
		if err := probe(t.Context(), r.Plan, r.dev, newExecutor(r.Spec, r.opts).probeThreads); err != nil {
			t.Errorf("%s: %v", kind, err)
		}
	}
}

// crowded is a device with room for one stream.
type crowded struct{ device.Device }

func (c crowded) Compile(l *device.OpList) (device.Executable, error) {
	exe, err := c.Device.Compile(l)
	return &crowdedExecutable{Executable: exe}, err
}

type crowdedExecutable struct {
	device.Executable
	taken bool
}

func (e *crowdedExecutable) NewStream() (device.Stream, error) {
	if e.taken {
		return nil, errors.New("out of memory")
	}
	e.taken = true
	return e.Executable.NewStream()
}

// TestProbeTakesAWorkersMemory: a GPU without room for it is found before the ledger knows
// the run, which could not go on with a smaller micro-batch.
func TestProbeTakesAWorkersMemory(t *testing.T) {
	for threads, fits := range map[int]bool{1: true, 2: false} {
		r := tinyRun(t)
		r.dev, r.Spec.Workers.Threads = crowded{r.dev}, threads
		if err := probe(t.Context(), r.Plan, r.dev, newExecutor(r.Spec, r.opts).probeThreads); (err == nil) != fits {
			t.Errorf("%d threads of a worker and room for one: %v", threads, err)
		}
	}
}

// metered is a device that adds up the memory of its streams, and refuses one beyond its room.
type metered struct {
	device.Device
	taken *atomic.Int64
	room  int64
}

func (m metered) Compile(l *device.OpList) (device.Executable, error) {
	exe, err := m.Device.Compile(l)
	return meteredExecutable{exe, m}, err
}

type meteredExecutable struct {
	device.Executable
	device metered
}

func (e meteredExecutable) NewStream() (device.Stream, error) {
	if e.device.taken.Add(e.Memory().ArenaPerStream) > e.device.room {
		return nil, errors.New("out of memory")
	}
	return e.Executable.NewStream()
}

// A device with room for the network or the decoder, but not for both, would fail after the last step.
func TestTheBaseCheckTakesTheMemoryOfSampling(t *testing.T) {
	t.Parallel()
	p := preparedRun(t, promptedSpec(t, "kind: loda"), tinyImages(t, 60, 1))
	dev := p.dev
	sampling := metered{dev, new(atomic.Int64), math.MaxInt64}
	g, err := p.Untrained(sampling, 1)
	must(t, err)
	_, err = g.Sample(t.Context(), 1)
	must(t, err)
	for room, fits := range map[int64]bool{sampling.taken.Load(): true, sampling.taken.Load() - 1: false} {
		p.dev = metered{dev, new(atomic.Int64), room}
		if err := checkBase(t.Context(), p); (err == nil) != fits {
			t.Errorf("room for %d of %d bytes: %v", room, sampling.taken.Load(), err)
		}
	}
}
