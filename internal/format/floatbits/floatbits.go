// Package floatbits stores float32 and int32 vectors as their bits, little endian.
package floatbits

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"unsafe"
)

// native says that numbers lie in this machine's memory as they are stored.
var native = binary.NativeEndian.Uint16([]byte{1, 0}) == 1

// Word is a number of four bytes.
type Word interface{ float32 | int32 }

// View returns the bits of values. It may share their memory, so it is valid only until they change.
func View[T Word](values []T) []byte {
	if native {
		return unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(values))), 4*len(values))
	}
	b, _ := binary.Append(nil, binary.LittleEndian, values) // never fails for a fixed size
	return b
}

// Values is the reverse of View, for data whose length is a multiple of four. It shares their memory if that is aligned.
func Values[T Word](data []byte) []T {
	if start := unsafe.Pointer(unsafe.SliceData(data)); native && uintptr(start)%4 == 0 {
		return unsafe.Slice((*T)(start), len(data)/4)
	}
	values := make([]T, len(data)/4)
	_ = Read(values, data[:4*len(values)]) // the lengths agree
	return values
}

// Append appends the bits of values to out.
func Append(out []byte, values []float32) []byte { return append(out, View(values)...) }

// Read fills dst from data, which must hold exactly its values.
func Read[T Word](dst []T, data []byte) error {
	if len(data) != 4*len(dst) {
		return fmt.Errorf("%d bytes do not hold %d %T values", len(data), len(dst), *new(T))
	}
	if native {
		copy(View(dst), data)
		return nil
	}
	_, err := binary.Decode(data, binary.LittleEndian, dst)
	return err
}

// AppendBFloat16 appends values rounded to the nearest bfloat16, ties to even.
func AppendBFloat16(out []byte, values []float32) []byte {
	n := len(out)
	out = slices.Grow(out, 2*len(values))[:n+2*len(values)]
	for i, v := range values {
		bits := math.Float32bits(v)
		if bits<<1 > 0xff<<24 { // rounding could turn a NaN into a number
			bits = 0x7fc0 << 16
		}
		binary.LittleEndian.PutUint16(out[n+2*i:], uint16((bits+0x7fff+bits>>16&1)>>16))
	}
	return out
}

// AddBFloat16 adds scale times the values in data, which must be as many, to dst.
func AddBFloat16(dst []float32, scale float32, data []byte) error {
	if len(data) != 2*len(dst) {
		return fmt.Errorf("%d bytes do not hold %d bfloat16 values", len(data), len(dst))
	}
	for ; len(dst) >= 4 && len(data) >= 8; dst, data = dst[4:], data[8:] { // unrolled, without bounds checks
		first, second := binary.LittleEndian.Uint32(data), binary.LittleEndian.Uint32(data[4:])
		dst[0] += float32(scale * math.Float32frombits(first<<16))
		dst[1] += float32(scale * math.Float32frombits(first&^0xffff))
		dst[2] += float32(scale * math.Float32frombits(second<<16))
		dst[3] += float32(scale * math.Float32frombits(second&^0xffff))
	}
	for i := range dst {
		dst[i] += float32(scale * math.Float32frombits(uint32(binary.LittleEndian.Uint16(data[2*i:2*i+2]))<<16))
	}
	return nil
}
