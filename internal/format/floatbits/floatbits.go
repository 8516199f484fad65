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
