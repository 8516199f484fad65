package cpu

import (
	"slices"
	"testing"
	"time"
)

// Some shares outlast the spinning: the caller then blocks, and idle helpers end and are replaced.
func TestEachShareRunsOnceBeforeTheOpEnds(t *testing.T) {
	s := &stream{executable: &executable{}, team: new(team)}
	defer s.team.stop()
	for op := range 200 {
		runs := make([]int, 2+op%4)
		s.inShares(len(runs), func(part *stream) {
			if op%41 == 0 {
				time.Sleep(time.Duration(1+10*part.share.Index) * time.Millisecond)
			}
			runs[part.share.Index]++
		})
		if slices.Min(runs) != 1 || slices.Max(runs) != 1 {
			t.Fatalf("op %d: its shares ran %v times", op, runs)
		}
	}
}

func TestPanicOfAShareIsTheCallers(t *testing.T) {
	defer func() {
		if p := recover(); p != "share" {
			t.Errorf("recovered %v", p)
		}
	}()
	s := &stream{executable: &executable{}, team: new(team)}
	defer s.team.stop()
	s.inShares(3, func(*stream) { panic("share") })
}
