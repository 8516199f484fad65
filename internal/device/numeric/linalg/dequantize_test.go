package linalg

import "testing"

func TestDequantizeEveryCodeAtEveryLength(t *testing.T) {
	const scale = 1.0 / 6
	codes := make([]uint8, 270)
	for i := range codes {
		codes[i] = uint8(i)
	}
	for n := range len(codes) {
		got := make([]float32, n+1)
		Dequantize(got, codes[:n], scale)
		for i, v := range got[:n] {
			if want := float32(i%256-128) * scale; v != want {
				t.Fatalf("code %d of %d is %v, want %v", i, n, v, want)
			}
		}
		if got[n] != 0 {
			t.Fatalf("%d codes wrote one value more", n)
		}
	}
}
