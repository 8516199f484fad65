package natsfleet

import "testing"

func TestOnlyALongRingGetsFewSegments(t *testing.T) {
	for _, c := range []struct {
		ranks, numbers int
		direct         bool
		want           int
	}{
		{8, 2000, false, 0}, {9, 2000, false, 8}, {128, 500_000, false, 31}, {16, 500_000, false, 0}, {128, 2000, true, 0},
	} {
		f := &Fleet{o: Options{Direct: c.direct}}
		if got := f.segments(c.ranks, c.numbers); got != c.want {
			t.Errorf("%+v: %d segments", c, got)
		}
	}
}
