// Package task holds what a worker computes for the phases of a run: clipped
// per-example gradients, and the counts of a score. A task
// knows the data, the model and the clipping; it knows neither ε nor noise.
package task

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/dploda/dploda/internal/format/floatbits"
)

// Version is raised whenever a bit of an example's contribution changes for the same example, weights, Plan and device
// type, whether the change is here, in package model or in a GPU's kernels.
//
// All workers must have the same Version. A step is divided by the workers' speeds, so one more example moves other
// examples from worker to worker. If workers computed them differently, the sum would change by more than that one
// contribution.
const Version = 4

// parametersHeader is the length of four reserved zero bytes and the clipping norm.
const parametersHeader = 4 + 8

// EncodeParameters returns what DP-SGD publishes before each step: the step's clipping norm and the trainable weights,
// as little-endian bits.
func EncodeParameters(clipNorm float64, weights []float32) []byte {
	out := make([]byte, 4, parametersHeader+4*len(weights))
	out = binary.LittleEndian.AppendUint64(out, math.Float64bits(clipNorm))
	return floatbits.Append(out, weights)
}

// DecodeParameters reads what EncodeParameters wrote, for exactly len(weights) weights.
func DecodeParameters(data []byte, weights []float32) (clipNorm float64, err error) {
	if len(data) != parametersHeader+4*len(weights) || binary.LittleEndian.Uint32(data) != 0 {
		return 0, fmt.Errorf("published parameters of %d bytes do not hold %d weights", len(data), len(weights))
	}
	clipNorm = math.Float64frombits(binary.LittleEndian.Uint64(data[4:]))
	return clipNorm, floatbits.Read(weights, data[parametersHeader:])
}
