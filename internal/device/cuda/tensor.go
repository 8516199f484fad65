package cuda

import (
	"math/bits"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// The structs of this file are those of kernels/tensor.cuh and product.cuh, field
// by field.

// tensor is a value of all lanes in memory: kernels' Tensor.
type tensor struct {
	data   driver.Address
	stride int32
	format format
}

// format is how numbers are stored.
type format int32

const (
	float32Format  format = 0
	bfloat16Format format = 1
)

func (f format) size() int64 {
	if f == bfloat16Format {
		return 2
	}
	return 4
}

func (f format) String() string {
	if f == bfloat16Format {
		return string(BFloat16)
	}
	return string(Float32)
}

// chunks counts those that hold c channels. A chunk is 8 of them: 16 bytes in bfloat16.
func chunks(c int) int { return (c + 7) / 8 }

// layout is a value's place in the arena: rows of channels, one for each pixel of
// each lane.
type layout struct {
	device.Shape
	format format
	rows   int // of a lane
	stride int // numbers from row to row
	offset int64
}

// size is in bytes, for so many lanes.
func (l *layout) size(lanes int) int64 {
	return aligned(int64(lanes) * int64(l.rows) * int64(l.stride) * l.format.size())
}

// of is the value in a stream's arena.
func (l *layout) of(s *stream) tensor {
	return tensor{s.arena + driver.Address(l.offset), int32(l.stride), l.format}
}

// lane is the distance of two lanes, in numbers.
func (l *layout) lane() int64 { return int64(l.rows) * int64(l.stride) }

// divider divides by a constant: Granlund and Montgomery 1994, section 4.
type divider struct {
	factor         uint32
	shift, divisor int32
}

// by returns the divider of numbers below 2³¹ by n.
func by(n int) divider {
	shift := bits.Len32(uint32(n - 1))
	factor := ((1<<shift-uint64(n))<<32)/uint64(n) + 1
	return divider{uint32(factor), int32(shift), int32(n)}
}
