package images

import (
	"archive/zip"
	"compress/flate"
	"encoding/binary"
	"fmt"
	"io"
	"math"

	"github.com/dploda/dploda/internal/format/arrays"
	"github.com/dploda/dploda/internal/format/floatbits"
	"github.com/dploda/dploda/internal/system/disk"
)

// NPZ is an archive that is being written.
type NPZ struct {
	path   string
	layout Layout
	form   form
	file   *disk.Pending
	zip    *zip.Writer
	images io.Writer
	stored []byte // one image
	added  int
}

// form is how an archive holds its images and labels.
type form struct {
	images, labels string // the arrays' names
	dtype          string // of images
	shape          []int  // of one image
	size           int    // of one image, in bytes
	store          func(dst []byte, image []uint8)
	named          bool // it holds the classes' names
}

// CreateNPZ begins an archive as numpy's savez_compressed would make it: arr_0
// holds uint8 images [n, height, width, channels], arr_1 int64 labels [n].
// class_names holds the names of the labels 0, 1 and so on, and probabilities float32 [n, classes]
// and origins text [n] where the images have them. Equal images give equal bytes.
func CreateNPZ(path string, l Layout) (*NPZ, error) {
	return create(path, l, form{
		images: "arr_0", labels: "arr_1", dtype: "|u1", shape: []int{l.H, l.W, l.C}, size: l.C * l.H * l.W, named: true,
		store: func(dst []byte, image []uint8) { transpose(dst, image, l.C, l.H*l.W) },
	})
}

// CreateLabels is CreateNPZ without the pixels: its arr_0 is [n, 0].
func CreateLabels(path string, l Layout) (*NPZ, error) {
	return create(path, l, form{images: "arr_0", labels: "arr_1", dtype: "|u1", shape: []int{0}, named: true, store: func([]byte, []uint8) {}})
}

// transpose fills dst with the transpose of src, a matrix of so many rows and columns.
func transpose(dst, src []uint8, rows, columns int) {
	for r := range rows {
		for c, v := range src[r*columns:][:columns] {
			dst[c*rows+r] = v
		}
	}
}

// CreateRGB is CreateNPZ with grey images in three equal channels, as guided-diffusion's
// evaluator needs them.
func CreateRGB(path string, l Layout) (*NPZ, error) {
	if l.C != 1 {
		return CreateNPZ(path, l)
	}
	return create(path, l, form{
		images: "arr_0", labels: "arr_1", dtype: "|u1", shape: []int{l.H, l.W, 3}, size: 3 * l.H * l.W, named: true,
		store: func(dst []byte, image []uint8) {
			for i, v := range image {
				dst[3*i], dst[3*i+1], dst[3*i+2] = v, v, v
			}
		},
	})
}

// CreateDPImageBench begins the archive that DPImageBench calls gen.npz: x holds float32 images
// [n, channels, height, width] from 0 to 1, y int64 labels [n].
func CreateDPImageBench(path string, l Layout) (*NPZ, error) {
	return create(path, l, form{
		images: "x", labels: "y", dtype: "<f4", shape: []int{l.C, l.H, l.W}, size: 4 * l.C * l.H * l.W,
		store: func(dst []byte, image []uint8) {
			for i, v := range image {
				binary.LittleEndian.PutUint32(dst[4*i:], math.Float32bits(float32(v)/255))
			}
		},
	})
}

func create(path string, l Layout, form form) (*NPZ, error) {
	f, err := disk.Begin(path, 0o644)
	if err != nil {
		return nil, fmt.Errorf("cannot write %s: %w", path, err)
	}
	z := &NPZ{path: path, layout: l, form: form, file: f, zip: zip.NewWriter(f), stored: make([]byte, form.size)}
	z.zip.RegisterCompressor(zip.Deflate, func(out io.Writer) (io.WriteCloser, error) {
		return flate.NewWriter(out, flate.BestSpeed)
	})
	if z.images, err = z.beginArray(form.images, form.dtype, append([]int{l.Images}, form.shape...)); err != nil {
		z.Abort()
		return nil, z.explain(err)
	}
	return z, nil
}

func (z *NPZ) explain(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("cannot write %s: %w", z.path, err)
}

// Add implements Writer.
func (z *NPZ) Add(image []uint8) error {
	z.added++
	z.form.store(z.stored, image)
	_, err := z.images.Write(z.stored)
	return z.explain(err)
}

// Close implements Writer.
func (z *NPZ) Close() error {
	defer z.Abort()
	if z.added != z.layout.Images {
		return z.explain(fmt.Errorf("%d images came, not %d", z.added, z.layout.Images))
	}
	if err := z.writeOthers(); err != nil {
		return z.explain(err)
	}
	if err := z.zip.Close(); err != nil {
		return z.explain(err)
	}
	return z.explain(z.file.CloseAtomicallyReplace())
}

// writeOthers writes the arrays that follow the images.
func (z *NPZ) writeOthers() error {
	l := z.layout
	err := z.writeArray(z.form.labels, "<i8", []int{l.Images}, func(i int) []byte { return binary.LittleEndian.AppendUint64(nil, uint64(l.Label(i))) })
	if err != nil || !z.form.named {
		return err
	}
	err = z.writeText("class_names", []int{len(l.Classes)}, func(i int) []string { return l.Classes[i : i+1] })
	if err == nil && l.Probabilities != nil {
		err = z.writeArray("probabilities", "<f4", []int{l.Images, len(l.Classes)}, func(i int) []byte { return floatbits.Append(nil, l.Probabilities(i)) })
	}
	if err == nil && l.Origin != nil {
		err = z.writeText("origins", []int{l.Images}, func(i int) []string { return []string{l.Origin(i)} })
	}
	if err == nil && l.Metadata != nil {
		err = z.writeMetadata()
	}
	if err == nil && l.Regions != nil {
		err = z.writeRegions()
	}
	return err
}

// beginArray adds an entry, and returns where its values go.
func (z *NPZ) beginArray(name, dtype string, shape []int) (io.Writer, error) {
	entry, err := z.zip.Create(name + ".npy")
	if err == nil {
		_, err = entry.Write(arrays.NPYHeader(dtype, shape...))
	}
	return entry, err
}

func (z *NPZ) writeArray(name, dtype string, shape []int, row func(i int) []byte) error {
	entry, err := z.beginArray(name, dtype, shape)
	for i := 0; i < shape[0] && err == nil; i++ {
		_, err = entry.Write(row(i))
	}
	return err
}

// writeText stores texts as numpy does: each in as many code points of four bytes as the longest has.
func (z *NPZ) writeText(array string, shape []int, row func(i int) []string) error {
	longest := 1
	for i := range shape[0] {
		for _, text := range row(i) {
			longest = max(longest, len([]rune(text)))
		}
	}
	return z.writeArray(array, fmt.Sprintf("<U%d", longest), shape, func(i int) []byte {
		texts := row(i)
		stored := make([]byte, 4*longest*len(texts))
		for j, text := range texts {
			for k, letter := range []rune(text) {
				binary.LittleEndian.PutUint32(stored[4*(j*longest+k):], uint32(letter))
			}
		}
		return stored
	})
}

// Abort implements Writer.
func (z *NPZ) Abort() { _ = z.file.Cleanup() } // what is left of a failure is a hidden file
