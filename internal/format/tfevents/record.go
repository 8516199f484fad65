package tfevents

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
)

// A TFRecord is the length of its data (8 bytes, little-endian), the masked CRC32C of these bytes,
// the data, and their masked CRC32C.
const (
	headerSize = 12
	footerSize = 4
)

// maxRecord bounds what a reader takes for one record.
const maxRecord = 1 << 30

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// masked is the checksum as TFRecords hold it, so that one of data with checksums inside is none
// of these.
func masked(b []byte) uint32 {
	c := crc32.Checksum(b, castagnoli)
	return (c>>15 | c<<17) + 0xa282ead8
}

func frame(data []byte) []byte {
	b := binary.LittleEndian.AppendUint64(make([]byte, 0, headerSize+len(data)+footerSize), uint64(len(data)))
	b = binary.LittleEndian.AppendUint32(b, masked(b))
	b = append(b, data...)
	return binary.LittleEndian.AppendUint32(b, masked(data))
}

// Reader reads an event file from its beginning.
type Reader struct {
	r     io.Reader
	begun bool
}

// NewReader returns a reader of what r gives.
func NewReader(r io.Reader) *Reader { return &Reader{r: r} }

// ErrCutOff is the end of a file whose last event is not whole: somebody writes it, or a crash
// has ended that.
var ErrCutOff = errors.New("the last event is not whole")

// Next returns the next event; io.EOF, or ErrCutOff, after the last one.
func (r *Reader) Next() (Event, error) {
	for {
		data, err := r.record()
		if err != nil {
			return Event{}, err
		}
		e, version, err := decode(data)
		if err != nil {
			return Event{}, err
		}
		if r.begun {
			return e, nil
		}
		r.begun = true
		if err := checkVersion(version); err != nil {
			return Event{}, err
		}
	}
}

func (r *Reader) record() ([]byte, error) {
	var header [headerSize]byte
	if _, err := io.ReadFull(r.r, header[:]); errors.Is(err, io.ErrUnexpectedEOF) {
		return nil, ErrCutOff
	} else if err != nil {
		return nil, err
	}
	size := binary.LittleEndian.Uint64(header[:])
	if binary.LittleEndian.Uint32(header[8:]) != masked(header[:8]) || size > maxRecord {
		return nil, errDamaged
	}
	var b bytes.Buffer // grows with what is there, whatever the length says
	if _, err := io.CopyN(&b, r.r, int64(size)+footerSize); errors.Is(err, io.EOF) {
		return nil, ErrCutOff
	} else if err != nil {
		return nil, err
	}
	data, footer := b.Bytes()[:size], b.Bytes()[size:]
	if binary.LittleEndian.Uint32(footer) != masked(data) {
		return nil, errDamaged
	}
	return data, nil
}
