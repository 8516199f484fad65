// Package cuda runs op lists on an NVIDIA GPU. It needs nothing but the driver:
// the kernels are the project's own and lie in the binary, see package kernels.
//
// A stream holds a micro-batch in the GPU's memory, one example after another, and
// runs the list as one CUDA graph, in several passes if memory is short. Matrix products run on the tensor
// cores ([Precision]), everything else in float32. No kernel adds floating-point
// numbers in an order that depends on time, so a kind of device gives the same
// bits on every run.
package cuda

import (
	"fmt"
	"runtime"
	"slices"
	"sync"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
	"github.com/dploda/dploda/internal/device/cuda/kernels"
)

// Precision is how images are stored and multiplied.
type Precision string

const (
	// BFloat16 stores images in 16 bits and sums their products in float32.
	BFloat16 Precision = "bf16"
	// Float32 stores images in 32 bits and splits each number into two of TF32,
	// which takes three products in place of one and is exact to float32's own
	// rounding.
	Float32 Precision = "f32"
	// SIMT stores and multiplies in float32 on the CUDA cores, without tensor cores. It is
	// the only precision of GPUs before capability 8.0.
	SIMT Precision = "f32-simt"
)

// Precisions returns the precisions that a GPU can compute in, the fastest first.
func Precisions(g driver.GPU) []Precision {
	switch {
	case g.Major >= 8:
		return []Precision{BFloat16, Float32, SIMT}
	case g.Major == 7:
		return []Precision{SIMT}
	}
	return nil
}

// Options choose a device.
type Options struct {
	GPU       int // ordinal
	Precision Precision
	Lanes     int // examples of a micro-batch
}

// gpu is a device.Device.
type gpu struct {
	Options
	driver     *driver.Table
	about      driver.GPU
	context    driver.Context
	module     driver.Module
	batch      int   // lanes of a stream: those of the Options, unless Fit gave fewer
	blocks     int   // the most blocks of a convolution's grid; 0 fills the GPU
	warpgroups bool  // wide products run by wgmma
	wrong      error // why not, where the GPU has them
	busy       *busyClock
	kernels    *sync.Map // of kernel, by name
}

// New opens a GPU. It stays open until the process ends.
func New(t *driver.Table, o Options) (device.Device, error) {
	if o.Lanes < 1 || o.Lanes > maxLanes {
		return nil, fmt.Errorf("cuda: a micro-batch has 1 to %d examples, not %d", maxLanes, o.Lanes)
	}
	all, err := t.GPUs()
	if err != nil {
		return nil, err
	}
	if o.GPU < 0 || o.GPU >= len(all) {
		return nil, fmt.Errorf("cuda: there is no GPU %d; this machine has %d", o.GPU, len(all))
	}
	if err := all[o.GPU].Fault; err != nil {
		return nil, err
	}
	d := &gpu{Options: o, batch: o.Lanes, driver: t, about: all[o.GPU], kernels: new(sync.Map), busy: new(busyClock)}
	switch has := Precisions(d.about); {
	case has == nil:
		return nil, fmt.Errorf("cuda: %s has compute capability %d.%d; 7.0 or newer is needed", d.about.Name, d.about.Major, d.about.Minor)
	case !slices.Contains(has, o.Precision):
		return nil, fmt.Errorf("cuda: %s has no precision %q, only %q", d.about.Name, o.Precision, has)
	}
	if d.context, err = t.Retain(o.GPU); err != nil {
		return nil, err
	}
	image, err := kernels.Image(d.about.Major, d.about.Minor)
	if err != nil {
		return nil, err
	}
	if err := d.alone(func() (err error) {
		d.module, err = t.LoadModule(image)
		return err
	}); err != nil {
		return nil, err
	}
	return d, d.tryWarpgroups()
}

// maxLanes is more than any GPU has room for, and within a grid's second and third
// dimension.
const maxLanes = 4096

// Kind names the GPU's architecture, and the arithmetic with its version. The micro-batch is part of it:
// summed gradients are added in its order.
func (d *gpu) Kind() string {
	if d.about.Simulated {
		return fmt.Sprintf("cuda-simulated-%s-%d", d.Precision, d.Options.Lanes)
	}
	features := ""
	if d.warpgroups {
		features = "a" // as NVIDIA's compilers call it
	}
	return fmt.Sprintf("cuda-sm%d%d%s-%s-v3-%d", d.about.Major, d.about.Minor, features, d.Precision, d.Options.Lanes)
}

func (d *gpu) Lanes() int { return d.batch }

// Fitted lanes are a multiple of fewestLanes, so that passes and the parts of sums can divide them.
const fewestLanes = 8

// Fit implements [device.Fitter].
func (d *gpu) Fit(examples int) device.Device {
	fitted := *d
	fitted.batch = min(d.batch, (max(examples, 1)+fewestLanes-1)/fewestLanes*fewestLanes)
	return &fitted
}

// OnTwoBlocks returns the device with two blocks for each convolution, which is slow and must change no bit.
//
// It is for checks. In a real layer, a block computes many tiles and loads the next one ahead. A check's layer has
// fewer tiles than the GPU has room for blocks, so it would never reach that code.
func (d *gpu) OnTwoBlocks() device.Device {
	narrow := *d
	narrow.blocks = 2
	narrow.batch = max(d.batch, 2*fewestLanes) // four tiles of images of 8x8 pixels
	return &narrow
}

// OnTwoBlocks calls that method of a device of [New].
func OnTwoBlocks(d device.Device) device.Device { return d.(*gpu).OnTwoBlocks() }

// mostStreams is the most streams of a worker: the processor fills one while the GPU computes the other.
const mostStreams = 2

func (d *gpu) Streams(threads int) int { return min(threads, mostStreams) }

// do calls f on a thread on which the GPU's context is the current one.
func (d *gpu) do(f func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if err := d.driver.SetCurrent(d.context); err != nil {
		return err
	}
	return f()
}

// alone is do while no other stream is captured. It is for what may wait for the whole GPU, as
// taking and giving back memory does, or loading a kernel: that can spoil the captures of all
// threads.
func (d *gpu) alone(f func() error) error {
	captures.Lock()
	defer captures.Unlock()
	return d.do(f)
}

// captures is one for all devices, for those of a GPU share its context.
var captures sync.Mutex

// A kernel may use so many bytes of dynamic shared memory.
type kernel struct {
	function driver.Function
	shared   int
}

// function returns a kernel that may use at least so many bytes.
func (d *gpu) function(name string, shared int) (driver.Function, error) {
	if k, ok := d.kernels.Load(name); ok && shared <= k.(kernel).shared {
		return k.(kernel).function, nil
	}
	k := kernel{shared: 48 << 10} // what needs no leave
	err := d.alone(func() (err error) {
		if known, ok := d.kernels.Load(name); ok { // another goroutine was first
			k = known.(kernel)
		} else if k.function, err = d.driver.Function(d.module, name); err != nil {
			return err
		}
		if shared > k.shared {
			if err := d.driver.AllowShared(k.function, shared); err != nil {
				return err
			}
			k.shared = shared
		}
		d.kernels.Store(name, k)
		return nil
	})
	return k.function, err
}
