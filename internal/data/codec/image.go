// Package codec decodes image files of untrusted bytes, to the same pixels on every machine.
package codec

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"image"
	"image/color"
	"io"
	"io/fs"
	"slices"
	"strings"
)

// Image is a decoded image: its samples in the order channel, row, column.
type Image struct {
	C, H, W int // channels: 1 is grey, 3 RGB, and 4 RGB with alpha
	// Pix has a byte for each sample, from black to white, or two, big-endian, where Levels says
	// what they mean.
	Pix    []uint8
	Levels *Levels
	// Orientation is an EXIF orientation that has not been applied; 0: there is none.
	Orientation int
	// Volume is a hash of the whole volume, on the first slice that is read of one, and otherwise nil.
	Volume *[sha256.Size]byte
	// Indices holds each pixel's index into the file's palette; nil without a palette.
	Indices []uint8
	// Uncorrected decodes the file without the handling of a rare feature that it has; nil: it has none.
	// Ledgers may know the image by those pixels.
	Uncorrected func() (Image, error)
	// Partial says that the file holds further volumes, which are not read.
	Partial bool
	// Plane is the one in which the image was cut from a volume.
	Plane Plane
	// Others are the same slice in further sequences. A transform makes channels of all.
	Others []Image

	turned int   // the EXIF orientation that has been applied
	slices int   // of the volume that it is cut from
	axes   uint8 // Grid.Axes
}

// A Grid is what an image's mask must agree with.
type Grid struct {
	H, W        int32 // upright
	Depth       int32 // of its volume, or 1
	Orientation uint8 // of its EXIF data; 0 or 1: none
	Axes        uint8 // tells the ways apart in which NIfTI stores a volume; 0 for other files
}

// Grid returns the size and orientation of a decoded image.
func (p Image) Grid() Grid {
	g := Grid{int32(p.H), int32(p.W), int32(max(p.slices, 1)), uint8(max(p.Orientation, p.turned)), p.axes}
	if p.Orientation >= 5 && p.turned == 0 {
		g.H, g.W = g.W, g.H
	}
	return g
}

// Depth is how many bytes a sample has.
func (p Image) Depth() int {
	if p.Levels != nil {
		return 2
	}
	return 1
}

// Colours is the number of channels without alpha.
func (p Image) Colours() int { return min(p.C, 3) }

// Levels say what the samples of an image with more than 8 bits a channel mean.
type Levels struct {
	Signed           bool
	Slope, Intercept float64 // a sample's value is Slope·sample + Intercept
	Inverted         bool    // the larger a value, the darker
	// Photometric says that the file declares which end is white, as only DICOM does.
	Photometric bool
	// Window are the values that the file itself calls black and white; nil: it names none.
	Window *[2]float64
	// Function is how values within the window become shades.
	Function WindowFunction
	// Padding are the first and last of the samples that are no part of the image; nil: all are.
	Padding *[2]int
	// Hounsfield says that the file declares its values to be those of CT.
	Hounsfield bool
}

// WindowFunction is DICOM's VOI LUT function (PS3.3, section C.11.2.1.3).
type WindowFunction int

const (
	Linear  WindowFunction = iota
	Sigmoid                // the window gives its centre and width
	Table                  // a VOI LUT or an unknown function, which are not applied
)

// PlainLevels are the Levels of files in which a stored sample needs no rescaling.
var PlainLevels = &Levels{Slope: 1}

// Sample is the number that two bytes of Pix stand for.
func (l *Levels) Sample(raw uint16) int {
	if l.Signed {
		return int(int16(raw))
	}
	return int(raw)
}

// Value rescales a sample. It rounds the product, so that no processor fuses it with the sum.
func (l *Levels) Value(sample int) float64 { return float64(l.Slope*float64(sample)) + l.Intercept }

// undecodable is Image.Uncorrected of a file that cannot be read at all without its rare feature.
func undecodable() (Image, error) {
	return Image{}, errors.New("cannot be decoded without its rare feature")
}

// Decode reads an image file of untrusted bytes, whatever its name ends with.
// Its errors go on a sentence that begins with the file's name.
func Decode(file io.Reader) (Image, error) {
	return useIn(nil, Input{File: file}, func(p Image) (Image, error) { return p, nil })
}

// Use returns what use makes of a decoded file. Until then the image counts against the process's
// memory budget, so use must not decode another file. Afterwards the image's memory is reused, so use
// must copy what it keeps.
func Use[T any](in Input, use func(Image) (T, error)) (T, error) {
	a := arenas.Get().(*arena)
	defer arenas.Put(a)
	defer a.reset()
	return useIn(a, in, use)
}

func useIn[T any](a *arena, in Input, use func(Image) (T, error)) (none T, err error) {
	if in.Header != nil {
		return none, needsSlices("is " + niftiName)
	}
	m := lease{arena: a}
	defer m.release()
	content, err := readFile(in.File, &m)
	if err != nil {
		return none, err
	}
	f := formatOf(content)
	if f == nil {
		return none, errNoImage
	}
	p, err := f.decode(content, &m)
	if err != nil {
		return none, err
	}
	m.collect()
	return use(p)
}

func readFile(file io.Reader, m *lease) ([]byte, error) {
	head := new(bytes.Buffer)
	if f, ok := file.(fs.File); ok { // one read and one allocation
		if info, err := f.Stat(); err == nil {
			head = bytes.NewBuffer(m.arena.alloc(int(min(max(info.Size(), 0), smallFile)) + bytes.MinRead)[:0])
		}
	}
	_, err := head.ReadFrom(io.LimitReader(file, smallFile))
	content := slices.Clip(head.Bytes())
	if err == nil && len(content) == smallFile {
		m.reserveFile()
		content, err = io.ReadAll(io.LimitReader(io.MultiReader(bytes.NewReader(content), file), int64(m.maxBytes())+1))
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("cannot be read: %w", err)
	case len(content) > m.maxBytes() && !m.volume && mayBeVolume(content):
		return nil, needsSlices(fmt.Sprintf("has more than %d MiB, which only a volume may have", maxFileBytes>>20))
	case len(content) > m.maxBytes():
		return nil, fmt.Errorf("has more than %d MiB", m.maxBytes()>>20)
	case len(content) == 0:
		return nil, errors.New("is empty")
	}
	return content, nil
}

// library is a third party's decoder of one format.
type library struct {
	header func(io.Reader) (image.Config, error)
	decode func(io.Reader) (image.Image, error)
	// density is how many pixels a byte of the format can hold; 0: any number.
	density int
}

// read decodes a file whose header announces no more pixels than it can hold and than are read.
func (c library) read(content []byte, m *lease) (image.Image, error) {
	config, err := c.header(bytes.NewReader(content))
	if err != nil {
		return nil, damage(err)
	}
	if err := checkSize(config.Width, config.Height); err != nil {
		return nil, err
	}
	if c.density > 0 && config.Width*config.Height > c.density*len(content) {
		return nil, errTruncated
	}
	if err := m.reserve(config.Width, config.Height, 2*pixelBytes(config.ColorModel)); err != nil {
		return nil, err
	}
	decoded, err := c.decode(bytes.NewReader(content))
	if err != nil {
		return nil, damage(err)
	}
	return decoded, nil
}

// pixelBytes is the size of a pixel in package image, or in an Image if that is larger.
func pixelBytes(model color.Model) int {
	switch model {
	case color.GrayModel:
		return 1
	case color.Gray16Model:
		return 2
	case color.RGBA64Model, color.NRGBA64Model:
		return 8
	}
	return 4
}

// damage puts a decoder's complaint into words.
func damage(err error) error {
	reason := err.Error()
	for _, prefix := range []string{"png: invalid format: ", "invalid JPEG format: ", "tiff: invalid format: ", "webp: ", "gif: ", "bmp: "} {
		reason = strings.TrimPrefix(reason, prefix)
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || strings.HasSuffix(reason, "unexpected EOF") ||
		reason == "not enough pixel data" || reason == "not enough image data" || reason == "short Huffman data" {
		return errTruncated
	}
	remedy := ""
	if strings.Contains(reason, "unsupported") {
		remedy = ": convert it to PNG"
	}
	return fmt.Errorf("cannot be decoded (%s)%s", reason, remedy)
}

var (
	errTruncated = errors.New("is truncated")
	errNoImage   = errors.New("is no image that is read (" + formatsRead + ")")
)
