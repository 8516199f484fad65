// Package cpu runs op lists on the processor, 16 examples side by side in the
// lanes of SIMD registers. It plans buffers and precomputes offsets; the
// arithmetic is in package kernel, and with it the promise that every machine
// gives the same bits.
//
// A stream is one goroutine's arena. Streams share the weights, which are
// packed for the kernels when they are set.
package cpu

import "github.com/dploda/dploda/internal/device"

// New returns the processor as a device of the newest kind that every machine has: float32,
// fused multiply-adds in the order of package kernel.
func New() device.Device { return processor{float32Kind} }

type processor struct{ arithmetic }

func (p processor) Kind() string { return p.kind }

func (processor) Lanes() int { return lanes }

// Streams is one for each thread: it is the threads that compute.
func (processor) Streams(threads int) int { return threads }

// Compile plans the arena and precomputes the offsets of every op.
func (p processor) Compile(l *device.OpList) (device.Executable, error) {
	if err := CheckEnvironment(); err != nil {
		return nil, err
	}
	return p.compile(l, rewrite(l, p.arithmetic))
}

func (p processor) compile(l *device.OpList, r *rewriting) (device.Executable, error) {
	c, err := newCompiler(l, r, p.arithmetic)
	if err != nil {
		return nil, err
	}
	for i, op := range c.list.Ops {
		if err := c.compile(i, op); err != nil {
			return nil, err
		}
	}
	return c.executable(l), nil
}
