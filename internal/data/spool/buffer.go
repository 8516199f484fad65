package spool

import (
	"fmt"
	"io"
	"slices"
)

const (
	// HeapLimit is the size up to which a Buffer stays in memory.
	HeapLimit = 16 << 20
	// chunk is how much a larger one gathers before it writes.
	chunk = 1 << 20
)

// Buffer is bytes that are appended and then read, by any number of goroutines. Beyond HeapLimit they
// go to a File, and stay in memory only where the disk has no room. The zero value is empty; the
// garbage collector closes the file.
type Buffer struct {
	file *File
	tail []byte // behind those of the file
	full bool   // the disk takes no more
}

// Write never fails.
func (b *Buffer) Write(p []byte) (int, error) {
	if n := len(b.tail); n+len(p) > cap(b.tail) && n < HeapLimit { // append alone would copy five times the size
		b.tail = slices.Grow(b.tail, min(n, HeapLimit-n)+len(p))
	}
	b.tail = append(b.tail, p...)
	if len(b.tail) > HeapLimit || b.file != nil && len(b.tail) >= chunk {
		b.spill()
	}
	return len(p), nil
}

func (b *Buffer) spill() {
	if b.file == nil && !b.full {
		b.file, _ = Create()
	}
	if b.full = b.full || b.file == nil || !b.file.mayGrow(len(b.tail)); b.full {
		return
	}
	n, err := b.file.Write(b.tail)
	if b.full = err != nil; b.full || cap(b.tail) > 4*chunk {
		b.tail = append([]byte(nil), b.tail[n:]...)
	} else {
		b.tail = b.tail[:0]
	}
}

// Flush moves the last bytes of a large buffer to its file, so that none is read faster than others.
func (b *Buffer) Flush() {
	if b.file != nil {
		b.spill()
	}
}

func (b *Buffer) onDisk() int {
	if b.file == nil {
		return 0
	}
	return int(b.file.size)
}

func (b *Buffer) Len() int { return b.onDisk() + len(b.tail) }

// InMemory says whether Slice copies nothing.
func (b *Buffer) InMemory() bool { return b.onDisk() == 0 }

// Slice is n bytes from a place on. The caller must not change them.
func (b *Buffer) Slice(at, n int) []byte {
	stored := b.onDisk() - at
	if stored <= 0 {
		return b.tail[-stored:][:n:n]
	}
	p := make([]byte, n)
	MustRead(b.file, p[:min(n, stored)], int64(at))
	copy(p[min(n, stored):], b.tail)
	return p
}

// Append writes all that another buffer holds.
func (b *Buffer) Append(other *Buffer) {
	for at := 0; at < other.Len(); at += chunk {
		_, _ = b.Write(other.Slice(at, min(chunk, other.Len()-at)))
	}
}

// MustRead fills p from a file that was read or written whole before. A disk that fails now ends
// the process, as failing memory would: no image may be skipped or replaced.
func MustRead(r io.ReaderAt, p []byte, at int64) {
	if n, err := r.ReadAt(p, at); n < len(p) {
		panic(fmt.Errorf("the disk no longer gives the decoded images: %w", err))
	}
}
