package kernel

import (
	"math"
	"testing"
)

func TestGELUIsWithinItsBound(t *testing.T) {
	for x := float32(-12); x < 12; x += 1.0 / 256 {
		v := float64(x)
		below := math.Erfc(-v/math.Sqrt2) / 2
		slope := below + v*math.Exp(-v*v/2)/math.Sqrt(2*math.Pi)
		if !(math.Abs(float64(gelu(x))-v*below) <= 2.2e-6 && math.Abs(float64(geluSlope(x))-slope) <= 2.2e-6) {
			t.Fatalf("at %g: %g and %g, want %g and %g", x, gelu(x), geluSlope(x), v*below, slope)
		}
	}
}
