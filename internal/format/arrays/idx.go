package arrays

import (
	"bufio"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/bits"
)

// The idx format's type codes that are read.
const (
	IdxUint8 = 0x08
	IdxInt16 = 0x0b
)

// Idx is what an idx file holds.
type Idx struct {
	Type  byte
	Shape []int
	Gzip  bool
}

// DecodeIdx copies the values of an idx file, gzipped or not, to values. It refuses a file that
// is shorter or longer than its header says.
func DecodeIdx(values io.Writer, file io.Reader) (x Idx, err error) {
	buffered := bufio.NewReaderSize(file, 1<<16)
	r := io.Reader(buffered)
	if magic, _ := buffered.Peek(2); len(magic) == 2 && magic[0] == 0x1f && magic[1] == 0x8b {
		z, err := gzip.NewReader(buffered)
		if err != nil {
			return x, err
		}
		r, x.Gzip = z, true
	}
	size, err := x.decodeHeader(r)
	if err != nil {
		return x, err
	}
	// Nothing is allocated ahead, so neither a false header nor a decompression bomb takes
	// more memory than the smaller of the two.
	read, err := io.Copy(values, io.LimitReader(r, size))
	cut := err == nil || errors.Is(err, io.ErrUnexpectedEOF)
	switch {
	case cut && read < size:
		return x, fmt.Errorf("it is truncated: its header announces %d bytes and %d follow", size, read)
	case !cut:
		return x, err
	}
	// The read past the end also makes gzip verify its checksum.
	switch n, err := io.ReadFull(r, make([]byte, 1)); {
	case n > 0:
		return x, fmt.Errorf("it goes on after the %d bytes that its header announces", size)
	case errors.Is(err, io.ErrUnexpectedEOF):
		return x, errors.New("it is truncated: its checksum is missing")
	case err != io.EOF:
		return x, err
	}
	return x, nil
}

// decodeHeader reads type and dimensions and returns the size of the data
// in bytes.
func (x *Idx) decodeHeader(r io.Reader) (size int64, err error) {
	var magic [4]byte
	if _, err := io.ReadFull(r, magic[:]); err != nil {
		return 0, errors.New("it has no header")
	}
	x.Type = magic[2]
	width := map[byte]uint64{IdxUint8: 1, IdxInt16: 2}[x.Type]
	dims := int(magic[3])
	switch {
	case magic[0] != 0 || magic[1] != 0:
		return 0, errors.New("it does not begin with two zero bytes")
	case width == 0:
		return 0, fmt.Errorf("its values have type 0x%02x; 0x08 (unsigned byte) and 0x0b (16-bit) are read", x.Type)
	case dims < 1 || dims > 4:
		return 0, fmt.Errorf("it has %d dimensions; 1 to 4 are read", dims)
	}
	total := width
	for range dims {
		var d [4]byte
		if _, err := io.ReadFull(r, d[:]); err != nil {
			return 0, errors.New("it is truncated inside its header")
		}
		n := binary.BigEndian.Uint32(d[:])
		x.Shape = append(x.Shape, int(n))
		hi, lo := bits.Mul64(total, uint64(n))
		if hi != 0 || lo > MaxBytes {
			return 0, fmt.Errorf("its header announces more than %d bytes", uint64(MaxBytes))
		}
		total = lo
	}
	return int64(total), nil
}
