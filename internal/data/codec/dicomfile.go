package codec

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Tags of DICOM PS3.6: group and element.
const (
	dicomSyntax       = 0x0002_0010
	dicomImageType    = 0x0008_0008
	dicomClassUID     = 0x0008_0016
	dicomInstanceUID  = 0x0008_0018
	dicomAccession    = 0x0008_0050
	dicomModality     = 0x0008_0060
	dicomDescription  = 0x0008_103e // of the series
	dicomPatientID    = 0x0010_0020
	dicomStudyUID     = 0x0020_000d
	dicomSeriesUID    = 0x0020_000e
	dicomNumber       = 0x0020_0013
	dicomPosition     = 0x0020_0032
	dicomOrientation  = 0x0020_0037
	dicomSamples      = 0x0028_0002
	dicomPhotometric  = 0x0028_0004
	dicomPlanar       = 0x0028_0006
	dicomFrames       = 0x0028_0008
	dicomRows         = 0x0028_0010
	dicomColumns      = 0x0028_0011
	dicomAllocated    = 0x0028_0100
	dicomStored       = 0x0028_0101
	dicomHighBit      = 0x0028_0102
	dicomSigned       = 0x0028_0103
	dicomPadding      = 0x0028_0120
	dicomPaddingLimit = 0x0028_0121
	dicomBurnedIn     = 0x0028_0301
	dicomCentre       = 0x0028_1050
	dicomWidth        = 0x0028_1051
	dicomIntercept    = 0x0028_1052
	dicomSlope        = 0x0028_1053
	dicomFunction     = 0x0028_1056
	dicomPalette      = 0x0028_1101 // the descriptor of red; green and blue follow
	dicomPaletteData  = 0x0028_1201 // likewise
	dicomValueTable   = 0x0028_3000
	dicomWindowTable  = 0x0028_3010
	dicomFrameWindow  = 0x0028_9132
	dicomFrameValues  = 0x0028_9145
	dicomSharedFacts  = 0x5200_9229 // of the frames of an enhanced image
	dicomFrameFacts   = 0x5200_9230 // of each of them
	dicomFloatPixels  = 0x7fe0_0008
	dicomDoublePixels = 0x7fe0_0009
	dicomPixels       = 0x7fe0_0010

	dicomItemEnd     = 0xfffe_e00d
	dicomSequenceEnd = 0xfffe_e0dd
)

// dicomKept are the tags that are kept beside those of the groups that describe pixels.
var dicomKept = []uint32{
	dicomImageType, dicomClassUID, dicomAccession, dicomDescription,
	dicomInstanceUID, dicomModality, dicomPatientID, dicomStudyUID, dicomSeriesUID, dicomNumber, dicomPosition, dicomOrientation, dicomSharedFacts, dicomFrameFacts,
}

// The transfer syntaxes that are read (PS3.6, annex A).
const (
	dicomImplicit  = "1.2.840.10008.1.2"
	dicomExplicit  = "1.2.840.10008.1.2.1"
	dicomDeflated  = "1.2.840.10008.1.2.1.99"
	dicomBigEndian = "1.2.840.10008.1.2.2"
	dicomJPEG      = "1.2.840.10008.1.2.4.50"
	dicomJPEG12    = "1.2.840.10008.1.2.4.51"
	dicomRLE       = "1.2.840.10008.1.2.5"
	dicomLossless  = "1.2.840.10008.1.2.4.57"
	dicomLossless1 = "1.2.840.10008.1.2.4.70" // with the first predictor
	dicomLS        = "1.2.840.10008.1.2.4.80"
	dicomLSNear    = "1.2.840.10008.1.2.4.81"
	dicom2000      = "1.2.840.10008.1.2.4.90"
	dicom2000Lossy = "1.2.840.10008.1.2.4.91"
)

// dicomReader goes through the elements of a file (PS3.5, section 7).
type dicomReader struct {
	rest     []byte
	order    binary.ByteOrder
	implicit bool // elements do not say of which type they are
}

// dicomElement is a tag with its value. One that is open has its value in the elements that
// follow, up to an end mark.
type dicomElement struct {
	tag   uint32
	value []byte
	open  bool
	kind  string // its type, where it says
}

func (r *dicomReader) next() (e dicomElement, err error) {
	if len(r.rest) < 8 {
		return e, errTruncated
	}
	e.tag = uint32(r.order.Uint16(r.rest))<<16 | uint32(r.order.Uint16(r.rest[2:]))
	length, head := r.order.Uint32(r.rest[4:]), 8
	if !r.implicit && e.tag>>16 != 0xfffe { // items and end marks have no type
		switch e.kind = string(r.rest[4:6]); e.kind {
		case "OB", "OD", "OF", "OL", "OV", "OW", "SQ", "SV", "UC", "UN", "UR", "UT", "UV":
			if head = 12; len(r.rest) < head {
				return e, errTruncated
			}
			length = r.order.Uint32(r.rest[8:])
		default:
			length = uint32(r.order.Uint16(r.rest[6:]))
		}
	}
	r.rest = r.rest[head:]
	if e.open = length == math.MaxUint32; e.open {
		return e, nil
	}
	if uint64(length) > uint64(len(r.rest)) {
		return e, errTruncated
	}
	e.value, r.rest = r.rest[:length], r.rest[length:]
	return e, nil
}

// skip leaves out what an open element holds. Sequences in sequences are no deeper in any image
// than a few.
func (r *dicomReader) skip(e dicomElement, depth int) error {
	if depth > 32 {
		return errors.New("cannot be decoded (sequences within sequences)")
	}
	inner := *r
	inner.implicit = r.implicit || e.kind == "UN" // PS3.5, section 6.2.2
	for {
		part, err := inner.next()
		if err != nil {
			return err
		}
		if part.tag == dicomItemEnd || part.tag == dicomSequenceEnd {
			r.rest = inner.rest
			return nil
		}
		if part.open {
			if err := inner.skip(part, depth+1); err != nil {
				return err
			}
		}
	}
}

// contents skips an open element and returns what it holds, without the end mark.
func (r *dicomReader) contents(e dicomElement) ([]byte, error) {
	start := r.rest
	if err := r.skip(e, 0); err != nil {
		return nil, err
	}
	return start[:len(start)-len(r.rest)-8], nil
}

// dicomFile is what a file says of its picture.
type dicomFile struct {
	syntax    string
	order     binary.ByteOrder
	facts     map[uint32][]byte
	pixels    []byte   // with a compressed syntax, the fragments
	fragments [][]byte // the table of frames, and then each fragment
	implicit  bool
	words     bool        // pixels are of the type OW
	unread    dicomReader // what follows the last tag that was asked for
	// rare says that the file has no Image.Uncorrected pixels.
	rare bool
}

func readDICOM(content []byte, m *lease) (*dicomFile, error) {
	return readDICOMUpTo(dicomPixels, content, m)
}

// readDICOMUpTo ends after the element with the last tag.
func readDICOMUpTo(last uint32, content []byte, m *lease) (*dicomFile, error) {
	f := &dicomFile{order: binary.LittleEndian, facts: map[uint32][]byte{}}
	r := &dicomReader{rest: bytes.TrimPrefix(content, []byte("DICM")), order: f.order}
	if f.rare = len(content) < 132 || string(content[128:132]) != "DICM"; !f.rare {
		r.rest = content[132:]
	}
	for len(r.rest) >= 2 && r.order.Uint16(r.rest) == dicomSyntax>>16 {
		e, err := r.next()
		if err != nil {
			return nil, err
		}
		if e.tag == dicomSyntax {
			f.syntax = dicomText(e.value)
		}
	}
	if f.syntax == "" {
		if f.syntax, f.rare = dicomExplicit, true; len(r.rest) >= 2 && r.rest[0] == 0 && r.rest[1] == 8 {
			f.syntax = dicomBigEndian
		}
	}
	switch f.syntax {
	case dicomBigEndian:
		f.order, r.order = binary.BigEndian, binary.BigEndian
	case dicomDeflated:
		m.reserveFile()
		plain, err := io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(r.rest)), int64(m.maxBytes())+1))
		if err != nil {
			return nil, damage(err)
		}
		if len(plain) > m.maxBytes() {
			return nil, fmt.Errorf("has more than %d MiB", m.maxBytes()>>20)
		}
		r.rest = plain
	}
	// Some writers name one encoding and use the other: the first element tells.
	isLetter := func(b byte) bool { return b >= 'A' && b <= 'Z' }
	r.implicit = len(r.rest) < 6 || !isLetter(r.rest[4]) || !isLetter(r.rest[5])
	f.implicit = r.implicit
	f.rare = f.rare || r.implicit != (f.syntax == dicomImplicit)
	for len(r.rest) > 0 {
		e, err := r.next()
		if err != nil {
			return nil, err
		}
		switch {
		case e.tag == dicomPixels && e.open:
			f.fragments, err = r.fragments()
			f.pixels = bytes.Join(f.fragments[min(1, len(f.fragments)):], nil)
			return f, err
		case e.tag == dicomPixels:
			f.pixels, f.words = e.value, e.kind == "OW"
			return f, nil
		case e.open:
			if e.value, err = r.contents(e); err != nil {
				return nil, err
			}
		}
		if e.tag>>16 == dicomRows>>16 || e.tag>>16 == dicomPixels>>16 || slices.Contains(dicomKept, e.tag) {
			f.facts[e.tag] = e.value
		}
		if e.tag == last {
			f.unread = *r
			break
		}
	}
	return f, nil
}

// fragments reads the fragments of compressed pixel data, with the table of frames before them (PS3.5, section A.4).
func (r *dicomReader) fragments() ([][]byte, error) {
	var parts [][]byte
	for {
		e, err := r.next()
		if err != nil {
			return nil, err
		}
		if e.tag == dicomSequenceEnd || e.open {
			return parts, nil
		}
		parts = append(parts, e.value)
	}
}

// dicomText is the first of the values of a text.
func dicomText(value []byte) string {
	first, _, _ := strings.Cut(string(value), "\\")
	return strings.Trim(first, " \x00")
}

func (f *dicomFile) has(tag uint32) bool {
	_, ok := f.facts[tag]
	return ok
}

// number is a whole number of 16 bits.
func (f *dicomFile) number(tag uint32) int {
	if value := f.facts[tag]; len(value) >= 2 {
		return int(f.order.Uint16(value))
	}
	return 0
}

// decimal is a number written as text.
func (f *dicomFile) decimal(tag uint32) (x float64, ok bool) {
	x, err := strconv.ParseFloat(dicomText(f.facts[tag]), 64)
	return x, err == nil && !math.IsInf(x, 0) && !math.IsNaN(x)
}
