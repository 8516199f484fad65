package main

import "fmt"

// peaks writes loops of independent multiply-adds in registers, as for the other targets.
func (t *arm64) peaks() {
	for _, n := range []int{8, 12, 16, 24} {
		t.open("peak", fmt.Sprintf("peak%d", n), key{cols: n})
		for i := range n + 2 {
			t.zero(i)
		}
		t.field("peakArgs", "iterations", "R1")
		t.label("loop")
		for range peakUnroll {
			for i := range n {
				t.op("fmla", i, n, n+1)
			}
		}
		t.next("R1", "loop")
		t.end()
	}
}
