package dataset

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/dploda/dploda/internal/data/codec"
)

// isHounsfield reports whether a file declares CT, or has its histogram: peaks at air and at soft
// tissue, with little between them.
func isHounsfield(p codec.Image) bool {
	l := p.Levels
	if l == nil || p.C != 1 {
		return false
	}
	var air, between, tissue int
	for sample := range slices.Chunk(p.Pix, 2) {
		switch v := l.Value(l.Sample(binary.BigEndian.Uint16(sample))); {
		case v >= -1100 && v < -850:
			air++
		case v >= -550 && v < -300:
			between++
		case v >= -150 && v < 100:
			tissue++
		}
	}
	return l.Hounsfield || min(air, tissue) > max(2*between, p.H*p.W/100)
}

// maskValues is the most labels that a mask is expected to have in one slice.
const maskValues = 16

// fewValues counts the values of a grey image; it is 0 if they are more than a mask's.
func fewValues(p codec.Image) int {
	if p.C != 1 || p.H*p.W < leastToSee {
		return 0
	}
	seen := make([][]byte, 0, maskValues)
	for sample := range slices.Chunk(p.Pix, p.Depth()) {
		if slices.ContainsFunc(seen, func(s []byte) bool { return bytes.Equal(s, sample) }) {
			continue
		}
		if len(seen) == maskValues {
			return 0
		}
		seen = append(seen, sample)
	}
	return len(seen)
}
