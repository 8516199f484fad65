package main

import (
	"fmt"
	"runtime"
	"slices"
	"time"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// A stage is a list of checks. They run one after another in a process of their own, and
// in a new one behind a check that crashed, hung or lost the GPU.
type stage struct {
	name, about string
	limit       time.Duration // of all checks
	each        time.Duration // of one, which hangs if it takes longer
	must        bool          // there must have been time for all its checks
	checks      func(*options) []check
}

// A check returns its figures for the record, and a text for people that may be empty.
type check struct {
	name string
	run  func(*testbed) (figures any, text string, err error)
}

// stages are in the order of their value: the time may end before they do.
var stages = []stage{
	{"find", "the driver and the GPU, which may have to compile the kernels", 6 * time.Minute, 5 * time.Minute, true, findChecks},
	{"conformance", "every op against float64, in each precision", 3 * time.Minute, 20 * time.Second, true, conformanceChecks},
	{"step", "a DP training step against the processor's, and its bits", 3 * time.Minute, time.Minute, true, stepChecks},
	{"encoder", "the encoder's features and their gradient against the processor's", time.Minute, 30 * time.Second, true, encoderChecks},
	{"speed", "images a second of fine-tuning, pre-training and sampling", 5 * time.Minute, time.Minute, false, speedChecks},
	{"kernels", "each op's fraction of the peak that bounds it", 2 * time.Minute, 30 * time.Second, false, kernelChecks},
	{"torch", "fine-tuning and sampling beside compiled PyTorch, where it is installed", 8 * time.Minute, 6 * time.Minute, false, torchChecks},
}

// testbed is what the checks of one process share.
type testbed struct {
	*options
	table   *driver.Table
	gpu     driver.GPU
	devices map[cuda.Options]device.Device
	made    map[string]*trained // by name
	peaks   *peaks
}

func newTestbed(o *options) (*testbed, error) {
	s := &testbed{options: o, devices: map[cuda.Options]device.Device{}, made: map[string]*trained{}}
	var err error
	if s.table, err = driver.Open(o.driver); err != nil {
		return nil, err
	}
	all, err := s.table.GPUs()
	if err != nil {
		return nil, err
	}
	if o.gpu < 0 || o.gpu >= len(all) {
		return nil, fmt.Errorf("there is no GPU %d; this machine has %d", o.gpu, len(all))
	}
	s.gpu = all[o.gpu]
	if has := cuda.Precisions(s.gpu); o.precision == "" && has != nil {
		o.precision = has[0]
	}
	return s, nil
}

// precisions are the precisions in which the checks run.
var precisions = []cuda.Precision{cuda.Float32, cuda.BFloat16, cuda.SIMT}

// inPrecision is a check that is not run on a GPU without that precision.
func inPrecision(p cuda.Precision, name string, run func(*testbed) (any, string, error)) check {
	return check{string(p) + " " + name, func(s *testbed) (any, string, error) {
		if !slices.Contains(cuda.Precisions(s.gpu), p) {
			return nil, "", errNotRun
		}
		return run(s)
	}}
}

func (s *testbed) device(p cuda.Precision, lanes int) (device.Device, error) {
	o := cuda.Options{GPU: s.options.gpu, Precision: p, Lanes: lanes}
	if d, ok := s.devices[o]; ok {
		return d, nil
	}
	d, err := cuda.New(s.table, o)
	if err == nil {
		s.devices[o] = d
	}
	return d, err
}

// do calls f on a thread on which the GPU's context is the current one.
func (s *testbed) do(f func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	context, err := s.table.Retain(s.options.gpu)
	if err != nil {
		return err
	}
	if err := s.table.SetCurrent(context); err != nil {
		return err
	}
	return f()
}

// alive tells whether the GPU still takes work: a kernel that fails spoils it for its
// process.
func (s *testbed) alive() bool {
	return s.do(func() error {
		stream, err := s.table.NewStream()
		if err != nil {
			return err
		}
		if err := s.table.Synchronize(stream); err != nil {
			return err
		}
		return s.table.DestroyStream(stream)
	}) == nil
}

// found is what the first stage tells.
type found struct {
	Library         string `json:"library"`
	CUDA            string `json:"cuda"` // that the driver supports
	GPU             string `json:"gpu"`
	Capability      string `json:"compute_capability"`
	Multiprocessors int    `json:"multiprocessors"`
	MHz             int    `json:"mhz"` // at most
	MemoryBytes     int64  `json:"memory_bytes"`
	FreeBytes       int64  `json:"free_bytes"`
	MemoryMHz       int    `json:"memory_mhz"`
	MemoryBits      int    `json:"memory_bits"`
	Cores           int    `json:"cores"`
}

func findChecks(*options) []check {
	return []check{{"GPU", func(s *testbed) (any, string, error) {
		g := s.gpu
		f := found{
			Library: s.table.Path, CUDA: fmt.Sprintf("%d.%d", s.table.Version/1000, s.table.Version%1000/10),
			GPU: g.Name, Capability: fmt.Sprintf("%d.%d", g.Major, g.Minor), Multiprocessors: g.Multiprocessors, MHz: g.ClockKHz / 1000,
			MemoryBytes: g.Memory, MemoryMHz: g.MemoryClockKHz / 1000, MemoryBits: g.MemoryBusBits, Cores: runtime.NumCPU(),
		}
		err := s.do(func() (err error) {
			f.FreeBytes, _, err = s.table.MemoryInfo()
			return err
		})
		return f, f.String(), err
	}}, {"kernels", func(s *testbed) (any, string, error) { // the driver takes them
		const lanes = 8 // that all warps of a group compute
		dev, err := s.device(s.options.precision, lanes)
		if err != nil {
			return nil, "", err
		}
		return opened{dev.Kind()}, "device " + dev.Kind(), cuda.WrongWarpgroups(dev)
	}}}
}

// opened is the device that computes from then on.
type opened struct {
	Kind string `json:"kind"` // same bits on all of one kind
}

func (f found) String() string {
	return fmt.Sprintf(`driver %s, CUDA %s
%s, compute capability %s, %d multiprocessors at up to %d MHz
%.1f GiB of memory, %.1f free, %d bits at %d MHz; %d cores beside it`, f.Library, f.CUDA, f.GPU, f.Capability, f.Multiprocessors, f.MHz,
		gib(f.MemoryBytes), gib(f.FreeBytes), f.MemoryBits, f.MemoryMHz, f.Cores)
}

func gib(bytes int64) float64 { return float64(bytes) / (1 << 30) }
