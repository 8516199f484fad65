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
			if Gram(dst, x, scratch, [][]float32{x}, n, length, stride); first == nil {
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

func TestMixRowsIsAChainAndSkipsRows(t *testing.T) {
	restore := active
	t.Cleanup(func() { active = restore })
	const n, length, stride = 32, 11 * Lanes, 13 * Lanes
	x, w := flatVectors(n*stride, normal)[0], flatVectors(n*n, normal)[1]
	for _, skip := range [][2]int{{0, 0}, {13, 20}, {29, n}} {
		want := make([]float32, n*stride)
		for i := range want {
			row, at := i/stride, i%stride
			for k := 0; k < n && at < length && (row < skip[0] || row >= skip[1]); k++ {
				want[i] = fma32(w[row*n+k], x[k*stride+at], want[i])
			}
		}
		for _, level := range Levels() {
			use(t, level)
			dst, check := fenced(n * stride)
			clear(dst)
			MixRows(dst, w, x, nil, n, length, stride, skip)
			check(t)
			sameBits(t, level, want, dst)
		}
	}
}

func TestDeinterleaveUndoesInterleave(t *testing.T) {
	for _, n := range []int{Lanes, Lanes + 1, 3*Lanes - 1} {
		stride := n + 3
		rows := flatVectors(Lanes*stride, normal)[0]
		lanes, checkLanes := fenced(n * Lanes)
		back, checkBack := fenced((Lanes-1)*stride + n)
		Interleave(lanes, rows, stride, n)
		Deinterleave(back, lanes, stride, n)
		checkLanes(t)
		checkBack(t)
		for i, v := range lanes {
			if at := i%Lanes*stride + i/Lanes; v != rows[at] || back[at] != v {
				t.Fatalf("value %d of %d in lane %d is %v, became %v and came back as %v", i/Lanes, n, i%Lanes, rows[at], v, back[at])
			}
		}
	}
}
