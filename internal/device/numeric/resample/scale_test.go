package resample

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device"
)

// definition scales one pixel at a time: across, and then down.
func definition(r *Scaler, pixels []float32) (scaled []float32) {
	for plane := range slices.Chunk(pixels, r.From.H*r.From.W) {
		for _, row := range r.rows {
			for _, column := range r.columns {
				var sum float64
				for i, down := range row.weights {
					var part float64
					for j, across := range column.weights {
						part += across * float64(plane[(row.first+i)*r.From.W+column.first+j])
					}
					sum += down * float64(float32(part))
				}
				scaled = append(scaled, float32(sum))
			}
		}
	}
	return scaled
}

func TestScaleHasTheBitsOfItsDefinition(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	side := func() int { return 1 + random.IntN(3*strip) }
	for range 100 {
		forward := New(device.Shape{C: 2, H: side(), W: side()}, side(), side())
		for _, r := range []*Scaler{forward, forward.Adjoint()} {
			bytes, floats := make([]uint8, r.From.Len()), make([]float32, r.From.Len())
			for i := range bytes {
				bytes[i] = uint8(random.Uint32())
				floats[i] = float32(bytes[i])
			}
			ofBytes, ofFloats := make([]float32, r.To.Len()), make([]float32, r.To.Len())
			Scale(r, ofBytes, bytes)
			Scale(r, ofFloats, floats)
			if want := definition(r, floats); !slices.Equal(ofBytes, want) || !slices.Equal(ofFloats, want) {
				t.Fatalf("%v to %v differs from the definition", r.From, r.To)
			}
		}
	}
}

func TestPortableTapsHaveTheSameBits(t *testing.T) {
	const from, stride = 50, strip + 3
	random, rows := rand.New(rand.NewPCG(3, 4)), make([]float32, from*stride)
	for i := range rows {
		rows[i] = float32(random.NormFloat64())
	}
	for i, pixel := range axis(from, 11) {
		var got, want [strip]float32
		pixel.weighPortable(&got, rows, stride)
		pixel.weigh(&want, rows, stride)
		if got != want {
			t.Fatalf("pixel %d is %v, want %v", i, got, want)
		}
	}
}

func BenchmarkThumbnail(b *testing.B) {
	r := New(device.Shape{C: 3, H: 128, W: 128}, 32, 32)
	dst, pixels := make([]float32, r.To.Len()), make([]float32, r.From.Len())
	for b.Loop() {
		Scale(r, dst, pixels)
	}
}
