package classify

import (
	"archive/zip"
	"encoding/binary"
	"io"

	"github.com/dploda/dploda/internal/format/arrays"
	"github.com/dploda/dploda/internal/system/disk"
)

// writePrepared writes a .npz file with the images as the encoder gets them, uint8 [n, channels, height, width], and with
// the index of each one's answer and of its plane.
func (set *imageSet) writePrepared(path string) error {
	answers := make([]int64, set.Len())
	planes := make([]int64, set.Len())
	for i, s := range set.studies {
		for k, image := range s.Images {
			answers[image] = int64(i)
			planes[image] = int64(s.Planes[k])
		}
	}
	return disk.Stream(path, func(file io.Writer) error {
		archive := zip.NewWriter(file)
		c, h, w := set.Shape()
		pixels, err := beginArray(archive, "images", "|u1", set.Len(), c, h, w)
		if err != nil {
			return err
		}
		for i := range set.Len() {
			if _, err := pixels.Write(set.Image(i)); err != nil {
				return err
			}
		}
		if err := writeIndices(archive, "answers", answers); err != nil {
			return err
		}
		if err := writeIndices(archive, "planes", planes); err != nil {
			return err
		}
		return archive.Close()
	})
}

func beginArray(archive *zip.Writer, name, dtype string, shape ...int) (io.Writer, error) {
	entry, err := archive.CreateHeader(&zip.FileHeader{Name: name + ".npy", Method: zip.Store})
	if err != nil {
		return nil, err
	}
	_, err = entry.Write(arrays.NPYHeader(dtype, shape...))
	return entry, err
}

func writeIndices(archive *zip.Writer, name string, indices []int64) error {
	entry, err := beginArray(archive, name, "<i8", len(indices))
	if err != nil {
		return err
	}
	return binary.Write(entry, binary.LittleEndian, indices)
}
