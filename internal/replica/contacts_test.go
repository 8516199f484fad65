package replica

import (
	"io"
	"slices"
	"testing"
	"time"
)

func TestALagCountsFromAReplicasReturn(t *testing.T) {
	var c contact
	for _, step := range []struct {
		second, moved int64
		log           uint64
		err           error
	}{
		{1, 1, 7, nil}, {2, 1, 7, nil}, {3, 1, 0, io.EOF},
		{4, 4, 7, nil}, // restarted
		{5, 4, 7, nil}, {6, 6, 8, nil},
		{60, 60, 8, nil}, // this one leads again
	} {
		if c = c.answer(time.Unix(step.second, 0), step.log, step.err); c.moved.Unix() != step.moved {
			t.Errorf("second %d: it counts from %d, want %d", step.second, c.moved.Unix(), step.moved)
		}
	}
}

// Its successor would else say that it was last heard at an election long ago.
func TestAFollowerHearsItsLeader(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		members := threeThatAgree(t, c)
		first, since := leader(t, members...), time.Now()
		for _, m := range members {
			eventually(t, "the leader is heard", func() bool {
				return slices.ContainsFunc(m.Servers(), func(s Server) bool { return s.ID == first.ID() && s.Heard.After(since) })
			})
		}
	})
}
