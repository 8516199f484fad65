package natsfleet

import (
	"fmt"
	"testing"

	"github.com/dploda/dploda/internal/wire"
)

func TestOnlyALongRingOfNewWorkersGetsFewSegments(t *testing.T) {
	for _, c := range []struct {
		ranks, numbers, old int
		direct              bool
		want                int
	}{
		{8, 2000, 0, false, 0}, {9, 2000, 0, false, 8}, {128, 500_000, 0, false, 31}, {16, 500_000, 0, false, 0},
		{128, 2000, 1, false, 0}, {128, 2000, 0, true, 0},
	} {
		f := &Fleet{o: Options{Direct: c.direct}, members: map[string]*member{}}
		var ring []string
		for i := range c.ranks {
			ring = append(ring, fmt.Sprint("w", i))
			f.members[ring[i]] = &member{program: wire.Program{Segments: i >= c.old}}
		}
		if got := f.segments(ring, c.numbers); got != c.want {
			t.Errorf("%+v: %d segments", c, got)
		}
	}
}
