package main

import (
	"errors"
	"fmt"
	"math"
	"unsafe"

	"github.com/dploda/dploda/internal/device/cuda/driver"
	"github.com/dploda/dploda/internal/device/cuda/kernels"
)

// peaks are what kernels/peak.cuh reaches on this GPU, in operations and bytes a second.
type peaks struct {
	BF16   float64 `json:"bf16_flops"`
	Groups float64 `json:"bf16_groups_flops,omitempty"` // of wgmma, where the GPU has it
	TF32   float64 `json:"tf32_flops"`
	SIMT   float64 `json:"simt_flops"` // float32 on the CUDA cores
	Copy   float64 `json:"copy_bytes"` // read and written
}

// measuredPeaks are measured once in a process.
func (s *testbed) measuredPeaks() (*peaks, error) {
	if s.peaks != nil {
		return s.peaks, nil
	}
	p := &peaks{}
	err := s.do(func() error {
		b, err := newBare(s)
		if err != nil {
			return err
		}
		defer b.free()
		if p.SIMT, err = b.products("peak_simt", 4096, 256*32, 0); err != nil {
			return err
		}
		if s.gpu.Major >= 8 {
			if p.BF16, err = b.products("peak_bf16", 4096, 8*8*16*8*16, 0); err != nil {
				return err
			}
			if p.TF32, err = b.products("peak_tf32", 4096, 8*8*16*8*8, 0); err != nil {
				return err
			}
		}
		if s.gpu.Major == 9 && s.gpu.Minor == 0 {
			if p.Groups, err = b.products("peak_warpgroups", 1024, 2*8*64*128*16, 32<<10); err != nil {
				return err
			}
		}
		p.Copy, err = b.copies()
		return err
	})
	if err == nil {
		s.peaks = p
	}
	return p, err
}

// bare launches kernels without a device around them.
type bare struct {
	*testbed
	module driver.Module
	stream driver.Stream
	events [2]driver.Event
	memory []driver.Address
}

func newBare(s *testbed) (b *bare, err error) {
	b = &bare{testbed: s}
	image, err := kernels.Image(s.gpu.Major, s.gpu.Minor)
	if err != nil {
		return nil, err
	}
	if b.module, err = s.table.LoadModule(image); err != nil {
		return nil, err
	}
	if b.stream, err = s.table.NewStream(); err != nil {
		return nil, err
	}
	for i := range b.events {
		if b.events[i], err = s.table.NewEvent(); err != nil {
			return nil, err
		}
	}
	return b, nil
}

func (b *bare) allocate(bytes int64) (driver.Address, error) {
	at, err := b.table.Allocate(bytes)
	if err == nil {
		b.memory = append(b.memory, at)
	}
	return at, err
}

func (b *bare) free() {
	for _, at := range b.memory {
		_ = b.table.Free(at) // what spoils that has spoilt the measurement
	}
	b.memory = nil
}

// time launches a kernel of 256 threads a block some times and returns the seconds that
// one takes.
func (b *bare) time(kernel string, blocks, shared int, args []byte) (float64, error) {
	f, err := b.table.Function(b.module, kernel)
	if err != nil {
		return 0, err
	}
	l := driver.Launch{Function: f, Grid: [3]int{blocks, 1, 1}, Threads: 256, Shared: shared, Args: args}
	runs := 20
	if b.small {
		runs = 1
	}
	for i := range 2 * runs { // the first half warms up
		if i == runs {
			if err := b.table.Record(b.events[0], b.stream); err != nil {
				return 0, err
			}
		}
		if err := b.table.Launch(b.stream, l); err != nil {
			return 0, err
		}
	}
	if err := errors.Join(b.table.Record(b.events[1], b.stream), b.table.Synchronize(b.stream)); err != nil {
		return 0, err
	}
	seconds, err := b.table.Elapsed(b.events[0], b.events[1])
	return seconds / float64(runs), err
}

// products is the rate of a loop of matrix products, of so many multiply-adds in a round
// of a block. The sums tell that it ran: they grow with its rounds.
func (b *bare) products(kernel string, rounds, each, shared int) (float64, error) {
	blocks := 2 * b.gpu.Multiprocessors
	if b.small {
		blocks, rounds = 1, 4
	}
	sums, err := b.allocate(int64(4 * 256 * blocks))
	if err != nil {
		return 0, err
	}
	run := func(rounds int) (seconds float64, sum float32, err error) {
		args := struct {
			sums   driver.Address
			rounds int32
			_      int32
		}{sums, int32(rounds), 0}
		if seconds, err = b.time(kernel, blocks, shared, bytesOf(&args)); err != nil {
			return 0, 0, err
		}
		sum, err = b.first(sums)
		return seconds, sum, err
	}
	_, one, err := run(1)
	if err != nil {
		return 0, err
	}
	seconds, all, err := run(rounds)
	if want := float64(rounds) * float64(one); err == nil && !(math.Abs(float64(all)-want) < 1e-3*math.Abs(want)) {
		err = fmt.Errorf("%s: the sum of %d rounds is %g, and of one %g", kernel, rounds, all, one)
	}
	return 2 * float64(each) * float64(blocks*rounds) / seconds, err
}

// first is the number at an address.
func (b *bare) first(at driver.Address) (float32, error) {
	host, from, err := b.table.AllocateHost(4)
	if err != nil {
		return 0, err
	}
	err = errors.Join(b.table.CopyOut(b.stream, from, at, 4), b.table.Synchronize(b.stream))
	v := *(*float32)(unsafe.Pointer(&host[0]))
	return v, errors.Join(err, b.table.FreeHost(host))
}

// copies is the rate of copying memory that no cache holds.
func (b *bare) copies() (float64, error) {
	bytes := int64(1 << 30)
	if b.small {
		bytes = 1 << 16
	}
	from, err := b.allocate(bytes)
	if err != nil {
		return 0, err
	}
	to, err := b.allocate(bytes)
	if err != nil {
		return 0, err
	}
	if err := b.table.Clear(b.stream, from, bytes); err != nil {
		return 0, err
	}
	args := struct {
		to, from driver.Address
		pieces   int64
	}{to, from, bytes / 16}
	const each = 4 // pieces of a thread
	seconds, err := b.time("peak_copy", int(bytes/16/256/each), 0, bytesOf(&args))
	return 2 * float64(bytes) / seconds, err
}

// bytesOf is the memory of a kernel's arguments.
func bytesOf[T any](args *T) []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(args)), unsafe.Sizeof(*args))
}
