// Package floatbits stores float32 vectors as their bits, little endian.
package floatbits

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
)

// Append appends the bits of values to out.
func Append(out []byte, values []float32) []byte {
	n := len(out)
	out = slices.Grow(out, 4*len(values))[:n+4*len(values)]
	for i, v := range values {
		binary.LittleEndian.PutUint32(out[n+4*i:], math.Float32bits(v))
	}
	return out
}

// Read fills dst from data, which must hold exactly its values.
func Read(dst []float32, data []byte) error {
	if len(data) != 4*len(dst) {
		return fmt.Errorf("%d bytes do not hold %d float32 values", len(data), len(dst))
	}
	for i := range dst {
		dst[i] = math.Float32frombits(binary.LittleEndian.Uint32(data[4*i:]))
	}
	return nil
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
	for i := range dst {
		dst[i] += float32(scale * math.Float32frombits(uint32(binary.LittleEndian.Uint16(data[2*i:2*i+2]))<<16))
	}
	return nil
}
