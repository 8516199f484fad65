package images

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/internal/system/disk"
)

// ReadRGB is ReadNPZ for what CreateRGB wrote.
func ReadRGB(path string, l Layout, visit func(image []uint8) error) error {
	size := l.C * l.H * l.W
	l.C = 3
	_, err := ReadNPZ(path, l, func(image []uint8) error { return visit(image[:size]) })
	return err
}

// ReadDPImageBench is ReadNPZ for what CreateDPImageBench wrote.
func ReadDPImageBench(path string, l Layout, visit func(image []uint8) error) error {
	z, err := zip.OpenReader(path)
	if err != nil {
		return err
	}
	defer z.Close()
	image := make([]uint8, l.C*l.H*l.W)
	return eachRow(z, "x", "<f4", []int{l.Images, l.C, l.H, l.W}, 4*len(image), func(stored []byte) error {
		for i := range image {
			image[i] = uint8(math.Round(255 * float64(math.Float32frombits(binary.LittleEndian.Uint32(stored[4*i:])))))
		}
		return visit(image)
	})
}

// ReadFolder is ReadNPZ for what CreateFolder wrote.
func ReadFolder(path string, l Layout, visit func(image []uint8) error) error {
	f := &Folder{layout: l, names: l.folders()}
	if len(l.Classes) == 1 && !disk.Exists(path, f.names[0]) { // an implicit class, for a caller without the Metadata
		f.names[0] = ""
	}
	for i := range l.Images {
		file, err := os.ReadFile(filepath.Join(path, f.file(i)))
		if err != nil {
			return err
		}
		image, err := l.DecodePNG(file)
		if err != nil {
			return fmt.Errorf("%s: %w", f.file(i), err)
		}
		if err := visit(image); err != nil {
			return err
		}
	}
	return nil
}

// DecodePNG returns the pixels of a file that must have the layout's shape.
func (l Layout) DecodePNG(file []byte) ([]uint8, error) {
	m, err := decodePNG(bytes.NewReader(file))
	if err == nil && (m.C != l.C || m.H != l.H || m.W != l.W) {
		err = fmt.Errorf("an image is %d x %d x %d, not %d x %d x %d", m.C, m.H, m.W, l.C, l.H, l.W)
	}
	return m.Pix, err
}
