package codec

import (
	"context"
	"errors"
	"fmt"
	"runtime"

	"golang.org/x/sync/semaphore"
)

// Limits of an image file. They hold before its pixels are decoded: a file of some bytes can
// announce any number of pixels, and one of a few kilobytes can hold them.
const (
	maxFileBytes   = 64 << 20
	maxVolumeBytes = 1 << 30 // of a file where slices are declared
	maxPixels      = 1 << 26
	maxScans       = 200 // of a JPEG; each is a pass over all its pixels
)

func checkSize(w, h int) error {
	if w < 1 || h < 1 {
		return errors.New("has no pixels")
	}
	if w > maxPixels/h {
		return fmt.Errorf("has %d x %d pixels; at most %d megapixels are read", w, h, maxPixels>>20)
	}
	return nil
}

const (
	// budgetBytes bounds what all images of a process take that are being decoded. One that needs
	// more is decoded alone.
	budgetBytes = 768 << 20
	// Of files of more than smallFile bytes, no more than largeFiles are in memory.
	smallFile  = 8 << 20
	largeFiles = 2
)

var (
	pixelBudget = semaphore.NewWeighted(budgetBytes)
	fileBudget  = semaphore.NewWeighted(largeFiles)
)

// lease is what one file holds of the budgets. It takes the file's before the pixels', and never
// waits for one that it holds a part of, so that no two wait for each other.
type lease struct {
	file   bool
	bytes  int64
	volume bool // the file may be one
	arena  *arena
}

func (m *lease) maxBytes() int {
	if m.volume {
		return maxVolumeBytes
	}
	return maxFileBytes
}

func (m *lease) reserveFile() {
	if !m.file {
		m.file = fileBudget.Acquire(context.Background(), 1) == nil
	}
}

// reserve refuses an image beyond the limits, and waits until there is room for it. perPixel is
// what the decoder takes; half as much again is for the copies that a transform makes.
func (m *lease) reserve(w, h, perPixel int) error {
	if err := checkSize(w, h); err != nil {
		return err
	}
	need := min(int64(w*h*perPixel)*3/2, budgetBytes)
	if need <= m.bytes {
		return nil
	}
	pixelBudget.Release(m.bytes)
	m.bytes = need
	return pixelBudget.Acquire(context.Background(), need)
}

// collect frees the buffers of a large image now: the collector by itself would let the heap grow
// to twice their size first.
func (m *lease) collect() {
	if m.bytes > budgetBytes/4 {
		runtime.GC()
	}
}

func (m *lease) release() {
	m.collect()
	pixelBudget.Release(m.bytes)
	if m.file {
		fileBudget.Release(1)
	}
}
