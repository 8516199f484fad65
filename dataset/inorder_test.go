package dataset

import (
	"sync/atomic"
	"testing"
	"time"
)

// TestInOrder: whichever is done first, they come in their order, each once, and nothing
// runs on after the last one that was wanted.
func TestInOrder(t *testing.T) {
	for _, n := range []int{0, 1, 3, 100} {
		for _, wanted := range []int{1, 50, 1000} {
			var running, most atomic.Int32
			next := 0
			for i, v := range inOrder(n, func(i int) int {
				now := running.Add(1)
				most.Store(max(most.Load(), now))
				time.Sleep(time.Duration(i*7%5) * 100 * time.Microsecond)
				running.Add(-1)
				return i * i
			}) {
				if i != next || v != i*i {
					t.Fatalf("%d and %d come as number %d", i, v, next)
				}
				if next++; next == wanted {
					break
				}
			}
			if next != min(n, wanted) || running.Load() != 0 || most.Load() > maxDecoders {
				t.Errorf("%d of %d: %d came, %d still run, %d ran at once", wanted, n, next, running.Load(), most.Load())
			}
		}
	}
}
