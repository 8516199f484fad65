package kernel

import (
	"fmt"
	"testing"
)

func TestGramAgainstFloat64(t *testing.T) {
	restore := active
	t.Cleanup(func() { active = restore })
	for n, length := range map[int]int{16: 16, 48: 144, 64: 32, 80: 16} {
		stride := length + Lanes
		x, first := flatVectors(n*stride, normal)[0], []float32(nil)
		for _, level := range Levels() {
			use(t, level)
			dst, check := fenced(n * n)
			scratch, checkScratch := fenced(GramScratchLen)
			if Gram(dst, x, scratch, n, length, stride); first == nil {
				first = dst
			}
			check(t)
			checkScratch(t)
			sameBits(t, level, first, dst)
		}
		for i, got := range first {
			var want float64
			for j := range length {
				want += float64(x[i/n*stride+j]) * float64(x[i%n*stride+j])
			}
			near(t, fmt.Sprint(n, i), want, got, 1e-6*float64(length))
		}
	}
}
