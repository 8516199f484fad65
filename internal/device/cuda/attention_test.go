package cuda

import "testing"

func TestSlicesAreReloadedOnlyForASecondBlock(t *testing.T) {
	const rtx, hopper = 99 << 10, 227 << 10
	for _, c := range []struct {
		name                    string
		whole, reloading, limit int
		keeps                   bool
	}{
		{"two blocks fit with all slices", 104_960, 70_144, hopper, true},
		{"only reloading makes room for two blocks", 174_592, 70_144, hopper, false},
		{"one block fits either way", 70_144, 52_736, rtx, true},
		{"all slices do not fit", 104_960, 70_144, rtx, false},
		{"a head of one slice", 56_320, 56_320, rtx, true},
	} {
		if got := keepsSlices(c.whole, c.reloading, c.limit); got != c.keeps {
			t.Errorf("%s: keeps its slices: %v", c.name, got)
		}
	}
}
