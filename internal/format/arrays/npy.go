// Package arrays reads numpy's and MNIST's files of arrays. What a header claims is checked
// against what follows it.
package arrays

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"math/bits"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// NPY is an array in numpy's format (numpy.lib.format), versions 1 to 3, whose
// values are still to be read.
type NPY struct {
	Kind    byte // numpy's dtype.kind: b, i, u, f, U or S
	Width   int  // bytes of a value
	big     bool // big-endian
	Fortran bool // the first index runs fastest
	Shape   []int
	values  *bufio.Reader
}

// MaxBytes bounds what a header may announce.
const MaxBytes = 1 << 34

var (
	npyKind    = regexp.MustCompile(`'descr':\s*'([<>|=]?)([a-zA-Z?])(\d*)'`)
	npyFortran = regexp.MustCompile(`'fortran_order':\s*(True|False)`)
	// Python 2 wrote an L behind whole numbers.
	npyShape = regexp.MustCompile(`'shape':\s*\(((?:\s*\d+L?\s*,?)*)\s*\)`)
)

// maxNPYHeader bounds the text of a header, which is 64 to some hundred bytes.
const maxNPYHeader = 1 << 16

// OpenNPY reads the header of an array. Objects are pickles, programs that run
// when they are read: they are refused.
func OpenNPY(file io.Reader) (*NPY, error) {
	a := &NPY{values: bufio.NewReaderSize(file, 1<<16)}
	dict, err := npyDict(a.values)
	if err != nil {
		return nil, err
	}
	kind, fortran, shape := npyKind.FindSubmatch(dict), npyFortran.FindSubmatch(dict), npyShape.FindSubmatch(dict)
	switch {
	case fortran == nil || shape == nil:
		return nil, errors.New("has a header that is not numpy's")
	case kind == nil:
		return nil, errors.New("has records as values; images are numbers, and labels numbers or text")
	case kind[2][0] == 'O':
		return nil, errors.New("holds Python objects, which are programs and are not read: save images of equal shapes as uint8, and labels in words with .astype(str)")
	}
	a.Kind, a.big, a.Fortran = kind[2][0], string(kind[1]) == ">", string(fortran[1]) == "True"
	if a.Width, err = strconv.Atoi(string(kind[3])); err != nil || !a.known() {
		return nil, fmt.Errorf("has values of numpy's type %q; images are uint8 from 0 to 255, and labels whole numbers or text: convert it", string(kind[2])+string(kind[3]))
	}
	size := uint64(a.Size())
	for d := range strings.FieldsFuncSeq(string(shape[1]), func(c rune) bool { return c < '0' || c > '9' }) {
		n, err := strconv.ParseUint(d, 10, 32)
		hi, lo := bits.Mul64(size, n)
		if err != nil || hi != 0 || lo > MaxBytes {
			return nil, fmt.Errorf("announces more than %d bytes", uint64(MaxBytes))
		}
		a.Shape, size = append(a.Shape, int(n)), lo
	}
	return a, nil
}

// npyDict is the text of a header.
func npyDict(r io.Reader) ([]byte, error) {
	var start [8]byte
	if _, err := io.ReadFull(r, start[:]); err != nil || string(start[:6]) != "\x93NUMPY" || start[6] < 1 || start[6] > 3 {
		return nil, errors.New("is not an array in numpy's format")
	}
	var length [4]byte // of which version 1 has two
	if _, err := io.ReadFull(r, length[:2*min(start[6], 2)]); err != nil {
		return nil, errors.New("is truncated inside its header")
	}
	n := binary.LittleEndian.Uint32(length[:])
	if n > maxNPYHeader {
		return nil, errors.New("has a header that is not numpy's")
	}
	dict := make([]byte, n)
	if _, err := io.ReadFull(r, dict); err != nil {
		return nil, errors.New("is truncated inside its header")
	}
	return dict, nil
}

// known says whether values of this type are read. Text is that of labels.
func (a *NPY) known() bool {
	switch a.Kind {
	case 'b':
		return a.Width == 1
	case 'i', 'u':
		return a.Width == 1 || a.Width == 2 || a.Width == 4 || a.Width == 8
	case 'f':
		return a.Width == 2 || a.Width == 4 || a.Width == 8
	case 'U':
		return a.Width > 0 && a.Width <= maxLabelText
	case 'S':
		return a.Width > 0 && a.Width <= 4*maxLabelText
	}
	return false
}

// maxLabelText is how many characters a label in words may have.
const maxLabelText = 1 << 12

// Count is the number of values.
func (a *NPY) Count() int {
	n := 1
	for _, d := range a.Shape {
		n *= d
	}
	return n
}

// Size is the number of bytes of a value.
func (a *NPY) Size() int {
	if a.Kind == 'U' {
		return 4 * a.Width // UTF-32
	}
	return a.Width
}

// Each calls f with the bytes of one value after another, some values at a time.
func (a *NPY) Each(f func(values []byte) error) error {
	size := a.Size()
	chunk := make([]byte, max(1, 1<<16/size)*size)
	for left := a.Count() * size; left > 0; {
		part := chunk[:min(left, len(chunk))]
		switch n, err := io.ReadFull(a.values, part); {
		case errors.Is(err, io.ErrUnexpectedEOF) || err == io.EOF:
			return fmt.Errorf("is truncated: its shape needs %d bytes and %d follow", a.Count()*size, a.Count()*size-left+n)
		case err != nil:
			return fmt.Errorf("is damaged: %w", err)
		}
		if err := f(part); err != nil {
			return err
		}
		left -= len(part)
	}
	// The read past the end also makes an archive verify its checksum.
	switch _, err := a.values.ReadByte(); err {
	case nil:
		return fmt.Errorf("goes on after the %d bytes of its shape", a.Count()*size)
	case io.EOF:
		return nil
	default:
		return fmt.Errorf("is damaged: %w", err)
	}
}

// Number is the value that b begins with. A float64 holds each that an image or a
// label can have; of larger ones it says that they are.
func (a *NPY) Number(b []byte) float64 {
	var v uint64
	for i := range a.Width {
		at := a.Width - 1 - i
		if a.big {
			at = i
		}
		v = v<<8 | uint64(b[at])
	}
	switch {
	case a.Kind == 'i':
		unused := 64 - 8*a.Width
		return float64(int64(v<<unused) >> unused)
	case a.Kind != 'f':
		return float64(v)
	case a.Width == 2:
		return half(uint16(v))
	case a.Width == 4:
		return float64(math.Float32frombits(uint32(v)))
	}
	return math.Float64frombits(v)
}

// half is a number of IEEE 754's binary16.
func half(v uint16) float64 {
	sign, exponent, fraction := 1-2*float64(v>>15), int(v>>10&31), float64(v&1023)
	switch exponent {
	case 0:
		return sign * math.Ldexp(fraction, -24)
	case 31:
		return math.NaN() // or infinite, which is as little of a number here
	}
	return sign * math.Ldexp(1024+fraction, exponent-25)
}

// Text is the value that b begins with, which numpy fills up with zeros.
func (a *NPY) Text(b []byte) (string, error) {
	s := strings.TrimRight(string(b[:a.Size()]), "\x00")
	if a.Kind == 'U' {
		order := binary.ByteOrder(binary.LittleEndian)
		if a.big {
			order = binary.BigEndian
		}
		var runes []rune
		for i := range a.Width {
			runes = append(runes, rune(order.Uint32(b[4*i:])))
		}
		s = strings.TrimRight(string(runes), "\x00")
	}
	if s == "" || !utf8.ValidString(s) || strings.ContainsFunc(s, unicode.IsControl) || strings.ContainsRune(s, utf8.RuneError) {
		return "", errors.New("has labels that are empty or no text: in words each must be UTF-8 without control characters")
	}
	return norm.NFC.String(s), nil
}

// NPYHeader begins an array in version 1.0 of numpy's format
// (numpy.lib.format): padded so that the data begin at a multiple of 64.
func NPYHeader(dtype string, shape ...int) []byte {
	dims := strings.Trim(strings.ReplaceAll(fmt.Sprint(shape), " ", ", "), "[]")
	if len(shape) == 1 {
		dims += ","
	}
	dict := fmt.Sprintf("{'descr': '%s', 'fortran_order': False, 'shape': (%s), }", dtype, dims)
	const prefix = 10 // magic, version and length
	padding := 63 - (prefix+len(dict))%64
	dict += strings.Repeat(" ", padding) + "\n"
	header := append([]byte("\x93NUMPY\x01\x00"), byte(len(dict)), byte(len(dict)>>8))
	return append(header, dict...)
}
