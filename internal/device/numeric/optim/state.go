package optim

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/dploda/dploda/internal/format/floatbits"
)

// A state is, little-endian: the magic "OPT1", one byte for the algorithm, the number of
// scalars and of vectors (uint32 each), the vectors' common length (uint64),
// the scalars' float64 bits, the vectors' float32 bits.
const magic = "OPT1"

// algorithm says whose state it is.
type algorithm byte

const (
	algorithmAdam algorithm = iota + 1
	algorithmSGD
	algorithmEMA
)

const headerLen = len(magic) + 1 + 4 + 4 + 8

func appendHeader(b []byte, k algorithm, scalars, vectors, dim int) []byte {
	b = append(b, magic...)
	b = append(b, byte(k))
	b = binary.LittleEndian.AppendUint32(b, uint32(scalars))
	b = binary.LittleEndian.AppendUint32(b, uint32(vectors))
	return binary.LittleEndian.AppendUint64(b, uint64(dim))
}

// statePieces is a state in pieces that may share the vectors' memory.
func statePieces(k algorithm, scalars []float64, vectors ...[]float32) [][]byte {
	head := appendHeader(nil, k, len(scalars), len(vectors), len(vectors[0]))
	for _, s := range scalars {
		head = binary.LittleEndian.AppendUint64(head, math.Float64bits(s))
	}
	pieces := [][]byte{head}
	for _, v := range vectors {
		pieces = append(pieces, floatbits.View(v))
	}
	return pieces
}

// decodeState fills scalars and vectors from a state of exactly their number
// and lengths; anything else is an error and changes nothing.
func decodeState(state []byte, k algorithm, scalars []float64, vectors ...[]float32) error {
	dim := len(vectors[0])
	header := appendHeader(nil, k, len(scalars), len(vectors), dim)
	if want := headerLen + 8*len(scalars) + 4*dim*len(vectors); len(state) != want {
		return fmt.Errorf("the optimizer's state has %d bytes, but %d parameters need %d", len(state), dim, want)
	}
	if string(state[:headerLen]) != string(header) {
		return fmt.Errorf("the optimizer's state is of another type or size than the optimizer")
	}
	state = state[headerLen:]
	for i := range scalars {
		scalars[i] = math.Float64frombits(binary.LittleEndian.Uint64(state))
		state = state[8:]
	}
	for _, v := range vectors {
		for i := range v {
			v[i] = math.Float32frombits(binary.LittleEndian.Uint32(state))
			state = state[4:]
		}
	}
	return nil
}
