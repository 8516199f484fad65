package codec

import "sync"

// arenaBytes hold the file, planes and pixels of an image of about 600 x 600.
const arenaBytes = 2 << 20

// An arena is memory that one file after another is decoded in, so that it stays in the processor's
// cache. A nil arena allocates from the heap, as does a full one.
type arena struct {
	bytes [arenaBytes]byte
	used  int
}

var arenas = sync.Pool{New: func() any { return new(arena) }}

// alloc returns n zero bytes, which are valid until reset.
func (a *arena) alloc(n int) []byte {
	if a == nil || n > arenaBytes-a.used {
		return make([]byte, n)
	}
	a.used += n
	return a.bytes[a.used-n : a.used : a.used]
}

// reset wipes the arena, so that no image can show through in the next one.
func (a *arena) reset() {
	clear(a.bytes[:a.used])
	a.used = 0
}
