package wire

import "testing"

func TestOnlyTheMakerOfASessionSucceedsIt(t *testing.T) {
	a, b := NewSessions(), NewSessions()
	var names []string
	for range 11 { // 10 is more than 9, whatever their letters say
		names = append(names, a.Next())
	}
	for i, later := range names {
		if !ValidName(later) {
			t.Errorf("%q is no token of a subject", later)
		}
		for k, earlier := range names {
			if got := Succeeds(later, earlier); got != (i > k) {
				t.Errorf("session %d after session %d: %v", i, k, got)
			}
		}
	}
	b.Next()
	for _, c := range [][2]string{{b.Next(), names[0]}, {"x", "x"}, {"", ""}, {"-2", "-1"}, {"x-2", "x"}, {"x-2", "y-1"}, {"x-", "x-1"}} {
		if Succeeds(c[0], c[1]) {
			t.Errorf("%q succeeds %q", c[0], c[1])
		}
	}
}
