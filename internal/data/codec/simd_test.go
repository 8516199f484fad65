package codec

import (
	"bytes"
	"image"
	"image/color"
	"math/rand/v2"
	"testing"
)

// Tags must agree between machines, also where a damaged file's coefficients overflow.
func TestTransformBlockEqualsThePortableOne(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for trial := range 20000 {
		var b [64]int32
		for range 1 + random.IntN(64) {
			b[random.IntN(64)] = int32(random.Uint32()) >> (trial % 32)
		}
		same, stride := b, 8+trial%5
		got, want := make([]uint8, 9*stride), make([]uint8, 9*stride)
		transformBlock(&b, got[1:], stride)
		if transformBlockPortable(&same, want[1:], stride); !bytes.Equal(got, want) {
			t.Fatalf("block %d is\n%v, want\n%v", trial, got, want)
		}
	}
}

func TestYCbCrOfEveryRatioAndWidthEqualsImageColor(t *testing.T) {
	random := rand.NewChaCha8([32]byte{})
	for ratio := range image.YCbCrSubsampleRatio410 + 1 {
		for w := 1; w <= 70; w++ {
			m := image.NewYCbCr(image.Rect(0, 0, w, 9), ratio)
			for _, plane := range [][]uint8{m.Y, m.Cb, m.Cr} {
				_, _ = random.Read(plane)
			}
			pix, n := fromImage(m).Pix, 9*w
			for i := range n {
				c := m.YCbCrAt(i%w, i/w)
				if r, g, b := color.YCbCrToRGB(c.Y, c.Cb, c.Cr); pix[i] != r || pix[n+i] != g || pix[2*n+i] != b {
					t.Fatalf("%v, %d wide: pixel %d differs", ratio, w, i)
				}
			}
		}
	}
}
