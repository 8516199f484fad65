package ringallreduce

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/network/wire"
)

// TestFewSegments: the sum is the same, the messages are Ranks for each segment, and no rank
// finishes more than one.
func TestFewSegments(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		c := Config{Operation: ReduceScatter, Ranks: 2 + random.IntN(40)}
		c.Segments = 1 + random.IntN(c.Ranks)
		n := c.Segments + random.IntN(100)
		collector, err := NewCollector[int32](c, n)
		if err != nil {
			t.Fatal(err)
		}
		type sent struct {
			by int
			Effect
		}
		var queue []sent
		var rings []*Ring[int32]
		want := make([]int32, n)
		for c.Rank = range c.Ranks {
			vector := make([]int32, n)
			for i := range vector {
				vector[i] = int32(random.Uint32())
				want[i] += vector[i]
			}
			ring, err := New(c, vector)
			if err != nil {
				t.Fatal(err)
			}
			rings = append(rings, ring)
			for _, e := range ring.Start() {
				queue = append(queue, sent{c.Rank, e})
			}
		}
		buffer, owners := make([]byte, wire.HeaderSize+wire.ChunkSize), map[int]bool{}
		for i := 0; i < len(queue); i++ {
			m := queue[i]
			header, payload, err := wire.OpenChunk(EncodeChunk(buffer, m.Header, rings[m.by].vector[m.Lo:m.Hi]))
			if err != nil {
				t.Fatal(err)
			}
			if header.Phase == wire.Segment {
				owners[m.by] = collector.Step(m.by, header, payload)
				continue
			}
			next := (m.by + 1) % c.Ranks
			for _, e := range rings[next].Step(header, payload) {
				queue = append(queue, sent{next, e})
			}
		}
		waits := slices.ContainsFunc(rings, func(r *Ring[int32]) bool { return !r.Done() })
		if waits || !collector.Done() || !slices.Equal(collector.Take(), want) || len(queue) != c.Segments*c.Ranks || len(owners) != c.Segments {
			t.Fatalf("%+v, %d numbers: %d messages, %d owners, a rank waits: %v", c, n, len(queue), len(owners), waits)
		}
	}
}
