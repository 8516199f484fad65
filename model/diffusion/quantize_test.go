package diffusion

import (
	"bytes"
	"math"
	"testing"
)

func TestUnroundedValuesRoundToTheSameBytes(t *testing.T) {
	values := []float32{-2, -1, 1, 2, float32(math.NaN())}
	for level := range 255 { // around each boundary between two bytes
		edge := (float32(level)+0.5)/127.5 - 1
		values = append(values, math.Nextafter32(edge, -1), edge, math.Nextafter32(edge, 1))
	}
	rounded := make([]uint8, len(values))
	RoundWords(rounded, Quantize(nil, values, true))
	if want := Quantize(nil, values, false); !bytes.Equal(rounded, want) {
		t.Errorf("got %v, want %v", rounded, want)
	}
}
