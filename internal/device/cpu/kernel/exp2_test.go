package kernel

import (
	"math"
	"testing"
)

func TestExp2(t *testing.T) {
	for x := float32(0); x >= -exp2Limit; x -= 0.001 {
		if got, want := float64(exp2Of(x)), math.Exp2(float64(x)); !(math.Abs(got/want-1) < 2.5e-7) {
			t.Fatalf("2^%g is %g, want %g", x, got, want)
		}
	}
	if got := exp2Of(float32(math.Inf(-1))); got != 0x1p-100 {
		t.Errorf("2^-∞ is %g", got)
	}
}

// TestSiLUBase2 goes far beyond where the exponent is clamped.
func TestSiLUBase2(t *testing.T) {
	for z := -300.0; z < 300; z += 0.003 {
		e := float32(z * minusLog2E)
		if got, want := float64(e/siluDivisor(e)), silu64(z); !(math.Abs(got-want) < 3e-7*max(math.Abs(want), 0.3)) {
			t.Fatalf("silu(%g) is %g, want %g", z, got, want)
		}
	}
}
