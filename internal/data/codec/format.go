package codec

import (
	"encoding/binary"
	"fmt"
	"image"
	"image/draw"
	"image/gif"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"golang.org/x/image/bmp"

	"github.com/dploda/dploda/internal/data/codec/jpeg2000"
)

// Format is a kind of file that people keep images in, known by its first bytes.
type Format struct {
	Name   string
	begins []string // any of them; a question mark stands for any byte
	decode func(content []byte, m *lease) (Image, error)
}

// Formats names those that are known, whether they are read or not.
func Formats() (names []string) {
	for _, f := range formats {
		if !slices.Contains(names, f.Name) {
			names = append(names, f.Name)
		}
	}
	return names
}

// unread is a format that is known and not read.
func unread(name, remedy string, begins ...string) Format {
	return Format{name, begins, func([]byte, *lease) (Image, error) {
		return Image{}, fmt.Errorf("is %s, which is not read: %s", name, remedy)
	}}
}

const toPNG = "convert it to PNG"

// formatsRead names those that are.
const formatsRead = "PNG, JPEG, JPEG 2000, JPEG-LS, TIFF, BMP, WebP, GIF, PBM, PGM, PPM, DICOM, NIfTI or Analyze"

// formatHead is how many bytes of a file tell its format.
const formatHead = 352

// formats are in the order in which they are looked for: a camera's raw file is a TIFF file, too.
var formats = []Format{
	{"a PNG file", []string{"\x89PNG\r\n\x1a\n"}, decodePNG},
	{"a JPEG file", []string{"\xff\xd8"}, decodeJPEG},
	{dicomName, []string{strings.Repeat("?", 128) + "DICM"}, decodeDICOM},
	{"a GIF file", []string{"GIF87a", "GIF89a"}, decodeGIF},
	{"a WebP file", []string{"RIFF????WEBP"}, decodeWebP},
	{"a BMP file", []string{"BM????\x00\x00\x00\x00"}, decodeBMP},
	unread("a camera's raw file", toPNG, "II*\x00????CR", "IIRO", "IIU\x00", "FUJIFILMCCD-RAW"),
	{tiffName, []string{"II*\x00", "MM\x00*", "II+\x00", "MM\x00+"}, decodeTIFF},
	unread("a HEIC photo", "convert its folder with ImageMagick's mogrify -format jpg -quality 95 *.[hH][eE][iI][cC], and move the originals away", "????ftyphe", "????ftypmif1", "????ftypmsf1"),
	unread("an AVIF photo", toPNG, "????ftypavi"),
	{"a JPEG 2000 file", []string{"\x00\x00\x00\x0cjP  ", jpeg2000.Magic}, decodeJPEG2000},
	unread("a JPEG XL file", toPNG, "\xff\x0a", "\x00\x00\x00\x0cJXL "),
	unread("a Photoshop document", toPNG, "8BPS"),
	unread("a PDF document", toPNG, "%PDF-"),
	unread("an OpenEXR file", toPNG, "\x76\x2f\x31\x01"),
	{niftiName, []string{nifti1Magic, nifti2Magic, gzipMagic}, refuseNIfTI},
	{"a PBM, PGM or PPM file", netpbmMagics(), decodeNetpbm},
	// Without its preamble a file begins with an element of group 2 or 8.
	{dicomName, []string{
		"DICM\x02\x00", "\x02\x00\x00\x00UL", "\x02\x00\x01\x00OB", "\x08\x00?\x00?\x00\x00\x00",
		"\x08\x00?\x00UL", "\x08\x00?\x00CS", "\x08\x00?\x00UI", "\x00\x08\x00?UL", "\x00\x08\x00?CS", "\x00\x08\x00?UI",
	}, decodeDICOM},
}

// formatOf is the format of a file that begins with head, or nil if it is none of them.
func formatOf(head []byte) *Format {
	for i := range formats {
		for _, pattern := range formats[i].begins {
			if HasMagic(head, pattern) {
				return &formats[i]
			}
		}
	}
	return nil
}

// damaged is the format of a file that is an image by its name alone.
var damaged = Format{Name: "an image by its name"}

// FormatOf is formatOf a file or, where its content says nothing, damaged.
func FormatOf(files fs.FS, name string) *Format {
	f, err := files.Open(name)
	if err != nil {
		return nil
	}
	defer f.Close()
	head := make([]byte, formatHead)
	n, _ := io.ReadFull(f, head) // a shorter file has less
	if known := formatOf(head[:n]); known != nil {
		return known
	}
	if _, header, _ := pairOf(files, name); header != nil {
		return formatOf([]byte(nifti2Magic))
	}
	switch strings.ToLower(path.Ext(name)) {
	case ".png", ".jpg", ".jpeg", ".jpe", ".jfif", ".tif", ".tiff", ".bmp", ".webp", ".gif", ".dcm", ".jp2", ".j2k", ".jls":
		return &damaged
	}
	return nil
}

// HasMagic says whether head begins with pattern, in which a question mark is any byte.
func HasMagic(head []byte, pattern string) bool {
	if len(head) < len(pattern) {
		return false
	}
	for i, b := range []byte(pattern) {
		if b != '?' && b != head[i] {
			return false
		}
	}
	return true
}

func decodeBMP(content []byte, mem *lease) (Image, error) {
	m, err := library{bmp.DecodeConfig, bmp.Decode, 8}.read(content, mem)
	if err != nil {
		return Image{}, err
	}
	return fromIndexed(m), nil
}

func decodeGIF(content []byte, mem *lease) (Image, error) {
	if gifFrames(content) > 1 {
		return Image{}, errAnimated
	}
	m, err := library{gif.DecodeConfig, gif.Decode, 0}.read(content, mem)
	if err != nil {
		return Image{}, err
	}
	w, h := binary.LittleEndian.Uint16(content[6:]), binary.LittleEndian.Uint16(content[8:])
	if screen := image.Rect(0, 0, int(w), int(h)); m.Bounds() != screen { // nothing is there beyond it
		whole := image.NewNRGBA(screen)
		draw.Draw(whole, m.Bounds(), m, m.Bounds().Min, draw.Src)
		m = whole
	}
	return fromIndexed(m), nil
}

// gifFrames counts the pictures of a GIF file, whose blocks say how long they are.
func gifFrames(content []byte) (n int) {
	rest := content
	skip := func(n int) { rest = rest[min(n, len(rest)):] }
	table := func(flags byte) { // of colours
		if flags&0x80 != 0 {
			skip(3 << (1 + flags&7))
		}
	}
	first := func() byte {
		if len(rest) == 0 {
			return 0
		}
		return rest[0]
	}
	skip(10)
	flags := first()
	skip(3)
	table(flags)
	for {
		switch first() {
		case 0x21: // an extension
			skip(2)
		case 0x2c: // a picture
			n++
			skip(9)
			flags := first()
			skip(1)
			table(flags)
			skip(1)
		default:
			return n
		}
		for first() != 0 {
			skip(1 + int(first()))
		}
		skip(1)
	}
}
