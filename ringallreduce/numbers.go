package ringallreduce

import (
	"encoding/binary"
	"math"

	"github.com/dploda/dploda/internal/network/wire"
)

// Number is what a ring can sum.
type Number interface{ int32 | int64 | float32 }

func typeOf[T Number]() wire.Type {
	switch any(*new(T)).(type) {
	case int32:
		return wire.Int32
	case int64:
		return wire.Int64
	default:
		return wire.Float32
	}
}

// add computes dst[i] = partial[i] + dst[i]; integers wrap.
func add[T Number](dst []T, partial []byte) {
	switch d := any(dst).(type) {
	case []int32:
		for len(d) >= 4 && len(partial) >= 16 { // four at a time: no check of bounds between them
			a, b := (*[4]int32)(d), (*[16]byte)(partial)
			a[0] += int32(binary.LittleEndian.Uint32(b[:4]))
			a[1] += int32(binary.LittleEndian.Uint32(b[4:8]))
			a[2] += int32(binary.LittleEndian.Uint32(b[8:12]))
			a[3] += int32(binary.LittleEndian.Uint32(b[12:]))
			d, partial = d[4:], partial[16:]
		}
		for i := range d {
			d[i] += int32(binary.LittleEndian.Uint32(partial[4*i:]))
		}
	case []int64:
		for i := range d {
			d[i] += int64(binary.LittleEndian.Uint64(partial[8*i:]))
		}
	case []float32:
		for i := range d {
			d[i] = math.Float32frombits(binary.LittleEndian.Uint32(partial[4*i:])) + d[i]
		}
	}
}

// decode copies a payload into dst.
func decode[T Number](dst []T, payload []byte) {
	if native {
		copy(bytesOf(dst), payload[:len(bytesOf(dst))])
		return
	}
	_, _ = binary.Decode(payload[:len(bytesOf(dst))], binary.LittleEndian, dst) // the sizes fit
}

// encode writes src into payload.
func encode[T Number](payload []byte, src []T) {
	if native {
		copy(payload[:len(bytesOf(src))], bytesOf(src))
		return
	}
	_, _ = binary.Encode(payload[:len(bytesOf(src))], binary.LittleEndian, src) // the sizes fit
}
