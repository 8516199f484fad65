package ringallreduce

import "github.com/dploda/dploda/internal/network/wire"

// Chunk is a chunk's header: where its numbers belong.
type Chunk = wire.Chunk

// MaxChunk is the most bytes that an encoded chunk has.
const MaxChunk = wire.HeaderSize + wire.ChunkSize

// EncodeChunk writes header and numbers into buffer, which must be large enough (MaxChunk), and
// returns the part written.
func EncodeChunk[T Number](buffer []byte, header wire.Chunk, numbers []T) []byte {
	b := buffer[:wire.HeaderSize+len(numbers)*header.Type.Size()]
	encode(b[wire.HeaderSize:], numbers)
	header.Seal(b)
	return b
}

// DecodeChunk checks what EncodeChunk wrote and returns its header and its numbers' bytes, which
// point into b: what Ring.Step and Collector.Step take.
func DecodeChunk(b []byte) (header Chunk, payload []byte, err error) { return wire.OpenChunk(b) }
