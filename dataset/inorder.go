package dataset

import (
	"iter"
	"runtime"
	"sync"
)

const (
	// maxDecoders bounds the images that are decoded at once, each of which may take hundreds of
	// megabytes.
	maxDecoders = 16
	// prefetch bounds the results that wait. With few, small files are decoded faster than a
	// sleeping core wakes up.
	prefetch = 64
)

// inOrder yields do(0) to do(n-1) in this order, and computes them ahead on all cores.
// Do must be safe for concurrent use.
func inOrder[T any](n int, do func(i int) T) iter.Seq2[int, T] { return prefetched(n, prefetch, do) }

// decoders is more than the cores, since some wait for the disk.
func decoders() int { return min(2*runtime.GOMAXPROCS(0), maxDecoders) }

// prefetched is inOrder with at most depth results ahead.
func prefetched[T any](n, depth int, do func(i int) T) iter.Seq2[int, T] {
	return func(yield func(int, T) bool) {
		queue, results := make(chan int, depth), make([]chan T, min(n, depth))
		for i := range results {
			results[i] = make(chan T, 1)
			queue <- i
		}
		var running sync.WaitGroup
		for range min(n, decoders()) {
			running.Go(func() {
				for i := range queue {
					results[i%depth] <- do(i)
				}
			})
		}
		defer func() {
			close(queue)
			for range queue { // nobody wants these any more
			}
			running.Wait()
		}()
		for i := range n {
			v := <-results[i%depth]
			if i+depth < n {
				queue <- i + depth
			}
			if !yield(i, v) {
				return
			}
		}
	}
}
