package ringallreduce

import (
	"encoding/binary"
	"fmt"
	"io"

	"github.com/dploda/dploda/internal/network/wire"
)

// A frame carries one chunk over a connection:
//
//	length of the chunk u32 | attempt u32 | generation u64 | chunk
//
// little-endian. Generation and attempt stand outside the chunk, which may be
// sealed, as they stand in the subject of a message over NATS.
const (
	frameHeader = 16
	// sealRoom is what sealing may add to a chunk.
	sealRoom = 256
	maxFrame = frameHeader + wire.HeaderSize + wire.ChunkSize + sealRoom
)

// place is the generation and attempt that a frame or a link belongs to.
type place struct {
	generation uint64
	attempt    uint32
}

func (p place) before(q place) bool {
	return p.generation < q.generation || p.generation == q.generation && p.attempt < q.attempt
}

// frame is an encoded frame in a buffer of maxFrame bytes.
type frame struct {
	place place
	bytes []byte // header included
}

// chunk is what the frame carries.
func (f frame) chunk() []byte { return f.bytes[frameHeader:] }

// putFrame encodes chunk into buffer, which has room for maxFrame bytes.
func putFrame(buffer []byte, p place, chunk []byte) (frame, error) {
	if len(chunk) > maxFrame-frameHeader {
		return frame{}, fmt.Errorf("ring: a chunk of %d bytes, more than %d", len(chunk), maxFrame-frameHeader)
	}
	b := buffer[:frameHeader+len(chunk)]
	binary.LittleEndian.PutUint32(b, uint32(len(chunk)))
	binary.LittleEndian.PutUint32(b[4:], p.attempt)
	binary.LittleEndian.PutUint64(b[8:], p.generation)
	copy(b[frameHeader:], chunk)
	return frame{p, b}, nil
}

// readFrame reads the next frame into buffer, which has room for maxFrame
// bytes. It allocates nothing, whatever length the bytes announce.
func readFrame(r io.Reader, buffer []byte) (frame, error) {
	h := buffer[:frameHeader]
	if _, err := io.ReadFull(r, h); err != nil {
		return frame{}, err
	}
	n := binary.LittleEndian.Uint32(h)
	if n > maxFrame-frameHeader {
		return frame{}, fmt.Errorf("ring: a frame announces a chunk of %d bytes, more than %d", n, maxFrame-frameHeader)
	}
	f := frame{
		place: place{generation: binary.LittleEndian.Uint64(h[8:]), attempt: binary.LittleEndian.Uint32(h[4:])},
		bytes: buffer[:frameHeader+int(n)],
	}
	_, err := io.ReadFull(r, f.chunk())
	return f, err
}
