package device

import (
	"runtime/debug"
	"runtime/metrics"
)

// ReturnGarbage gives the system back what a compilation or a closed executable has left on the heap.
// A small heap leaves little, and the collection and the page faults after it would cost more than a small model's step.
func ReturnGarbage() {
	const small = 128 << 20
	heap := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	if metrics.Read(heap); heap[0].Value.Uint64() > small {
		debug.FreeOSMemory()
	}
}
