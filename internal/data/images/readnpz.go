package images

import (
	"archive/zip"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/dploda/dploda/internal/format/arrays"
	"github.com/dploda/dploda/internal/format/floatbits"
)

// ReadNPZ visits the images of an archive that CreateNPZ wrote with the layout's number, shape and
// classes. It returns their probabilities, if it has any. visit must copy what it keeps.
func ReadNPZ(path string, l Layout, visit func(image []uint8) error) (probabilities []float32, _ error) {
	z, err := zip.OpenReader(path)
	if err != nil {
		return nil, err
	}
	defer z.Close()
	image := make([]uint8, l.C*l.H*l.W)
	err = eachRow(z, "arr_0", "|u1", []int{l.Images, l.H, l.W, l.C}, len(image), func(stored []byte) error {
		transpose(image, stored, l.H*l.W, l.C)
		return visit(image)
	})
	if err != nil {
		return nil, err
	}
	row := make([]float32, len(l.Classes))
	err = eachRow(z, "probabilities", "<f4", []int{l.Images, len(row)}, 4*len(row), func(stored []byte) error {
		err := floatbits.Read(row, stored)
		probabilities = append(probabilities, row...)
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return probabilities, err
}

// ReadClasses returns the array of an archive that has the classes of so many images.
func ReadClasses(path, array string, images int) (classes []uint16, _ error) {
	z, err := zip.OpenReader(path)
	if err != nil {
		return nil, err
	}
	defer z.Close()
	err = eachRow(z, array, "<i8", []int{images}, 8, func(stored []byte) error {
		classes = append(classes, binary.LittleEndian.Uint16(stored))
		return nil
	})
	return classes, err
}

// eachRow visits the rows, each of so many bytes, of an array that must have this type and shape.
func eachRow(z fs.FS, name, dtype string, shape []int, size int, visit func(row []byte) error) error {
	f, err := z.Open(name + ".npy")
	if err != nil {
		return err
	}
	defer f.Close()
	want := arrays.NPYHeader(dtype, shape...)
	header, row := make([]byte, len(want)), make([]byte, size)
	if _, err := io.ReadFull(f, header); err != nil || !bytes.Equal(header, want) {
		return cmp.Or(err, fmt.Errorf("%s does not have the type %s and the shape %v", name, dtype, shape))
	}
	for range shape[0] {
		if _, err := io.ReadFull(f, row); err != nil {
			return err
		}
		if err := visit(row); err != nil {
			return err
		}
	}
	_, err = io.Copy(io.Discard, f) // verifies the checksum
	return err
}
