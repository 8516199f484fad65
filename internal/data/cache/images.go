package cache

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"
	"os"

	"github.com/dploda/dploda/internal/data/codec"
)

// ID is a hash of all that decides what is made of an image file; zero: it may change unnoticed.
type ID [sha256.Size]byte

// Entry is what is cached of an image beside its pixels.
type Entry struct {
	ID    ID
	Tag   [16]byte
	Flags uint8
	Plane codec.Plane
	Grid  codec.Grid // of the image before its transform
}

// Header follows Magic in a file of images, with their number before it. Then come an entry of each
// image, and the pixels of each.
type Header struct {
	C, H, W int
	Key     [sha256.Size]byte // tells the key of the tags from others; zero: there are no tags
}

const (
	headerSize = len(Magic) + 4*8 + sha256.Size
	factsSize  = sha256.Size + 16 + 2 + 14
	entrySize  = factsSize + sha256.Size // with a checksum of all that is said of the image
)

func (h Header) imageSize() int { return h.C * h.H * h.W }

// offset is where the pixels of image i of n begin.
func (h Header) offset(i, n int) int64 { return int64(headerSize + n*entrySize + i*h.imageSize()) }

func (h Header) bytes(n int) []byte {
	b := []byte(Magic)
	for _, v := range []int{n, h.C, h.H, h.W} {
		b = binary.BigEndian.AppendUint64(b, uint64(v))
	}
	return append(b, h.Key[:]...)
}

func (e Entry) bytes() []byte {
	b, _ := binary.Append(append(append(e.ID[:], e.Tag[:]...), e.Flags, uint8(e.Plane)), binary.BigEndian, &e.Grid) // it has a fixed size
	return b
}

func (h Header) checksum(e Entry, pix []uint8) []byte {
	sum := sha256.New()
	sum.Write(h.bytes(0))
	sum.Write(e.bytes())
	sum.Write(pix)
	return sum.Sum(nil)
}

// WriteImages stores the images that have an ID.
func (f File) WriteImages(h Header, entries []Entry, image func(i int) []uint8) {
	n := 0
	for _, e := range entries {
		if e.ID != (ID{}) {
			n++
		}
	}
	f.Write(h.offset(n, n), func(file *os.File) error {
		index, pixels := bufio.NewWriterSize(file, 1<<16), bufio.NewWriterSize(io.NewOffsetWriter(file, h.offset(0, n)), 1<<20)
		index.Write(h.bytes(n))
		for i, e := range entries {
			if e.ID != (ID{}) {
				pix := image(i)
				index.Write(e.bytes())
				index.Write(h.checksum(e, pix))
				pixels.Write(pix)
			}
		}
		return errors.Join(index.Flush(), pixels.Flush()) // also the error of a Write
	})
}

// Images is an open file of images. It stays as it is when another takes its name. The zero value
// has none.
type Images struct {
	Header
	File    *os.File
	entries []byte
	at      map[uint64]uint32 // by the beginning of an ID
}

// OpenImages has no images where there is no file that can be read.
func (f File) OpenImages() Images {
	file, err := os.Open(f.Path)
	if err != nil {
		return Images{}
	}
	m := Images{File: file}
	if !m.readIndex() {
		file.Close()
		return Images{}
	}
	return m
}

func (m *Images) readIndex() bool {
	head := make([]byte, headerSize)
	info, err := m.File.Stat()
	if _, short := io.ReadFull(m.File, head); err != nil || short != nil || !bytes.HasPrefix(head, []byte(Magic)) {
		return false
	}
	field := func(i int) int { return int(binary.BigEndian.Uint64(head[len(Magic)+8*i:])) }
	n := field(0)
	m.Header = Header{field(1), field(2), field(3), [sha256.Size]byte(head[headerSize-sha256.Size:])}
	if min(m.C, m.H, m.W) < 1 || m.C > 3 || max(m.H, m.W) > 1<<12 || n < 0 || n >= 1<<32 || m.offset(n, n) != info.Size() {
		return false
	}
	m.entries, m.at = make([]byte, n*entrySize), make(map[uint64]uint32, n)
	if _, err := io.ReadFull(m.File, m.entries); err != nil {
		return false
	}
	for i := range n {
		m.at[binary.BigEndian.Uint64(m.entries[i*entrySize:])] = uint32(i)
	}
	return true
}

func (m *Images) Len() int { return len(m.entries) / entrySize }

// Find returns an image, if all of it is whole, and where its pixels lie in File.
func (m *Images) Find(id ID) (e Entry, pix []uint8, offset int64, ok bool) {
	i, ok := m.at[binary.BigEndian.Uint64(id[:])]
	if !ok || id == (ID{}) {
		return e, nil, 0, false
	}
	stored := m.entries[int(i)*entrySize:][:entrySize]
	e, pix, offset = Entry{ID: id, Tag: [16]byte(stored[sha256.Size:]), Flags: stored[sha256.Size+16]}, make([]uint8, m.imageSize()), m.offset(int(i), m.Len())
	e.Plane = codec.Plane(stored[sha256.Size+17])
	_, _ = binary.Decode(stored[sha256.Size+18:], binary.BigEndian, &e.Grid) // it is long enough
	_, err := m.File.ReadAt(pix, offset)
	return e, pix, offset, err == nil && ID(stored) == id && bytes.Equal(m.checksum(e, pix), stored[factsSize:])
}
