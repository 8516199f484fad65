package codec

import (
	"bufio"
	"crypto/sha256"
	"fmt"
	"io"

	"github.com/dploda/dploda/internal/data/problem"
)

// Slices select the images of a NIfTI file, a multi-frame DICOM file or a TIFF stack. The slices of
// one file always belong to one unit.
type Slices struct {
	Count  int    `json:"count"`            // evenly spaced; a volume with fewer gives all of its own
	Middle int    `json:"middle,omitempty"` // the percentage of the depth that they span; 0 means 100
	Plane  string `json:"plane,omitempty"`  // of NIfTI volumes: axial (or ""), coronal or sagittal
}

// Of are the indices of the slices in a volume of some depth: the centres of Count equal parts.
func (s Slices) Of(depth int) []int {
	margin := 0
	if s.Middle > 0 && s.Middle < 100 {
		margin = depth * (100 - s.Middle) / 200
	}
	span := depth - 2*margin
	indices := make([]int, min(s.Count, span))
	for i := range indices {
		indices[i] = margin + (2*i+1)*span/(2*len(indices))
	}
	return indices
}

// volume is a file of depth images, which are decoded on demand.
type volume struct {
	depth int
	hash  [sha256.Size]byte // of all of it
	slice func(i int) (Image, error)
}

// needsSlices refuses a volume where no slices are declared.
func needsSlices(what string) error {
	return problem.Volumes.New(what + ": say with data.slices.count (--slices N of 'dploda init') how many slices of each volume to read; the volume is then the unit")
}

// UseSlices is Use for each declared slice of a volume. Any other image is one slice.
func UseSlices[T any](in Input, s Slices, use func(Image) (T, error)) ([]T, error) {
	if s.Count <= 0 {
		one, err := Use(in, use)
		return []T{one}, err
	}
	m := lease{volume: true}
	defer m.release()
	v, err := openVolume(bufio.NewReader(in.File), in.Header, s, &m)
	if err != nil {
		return nil, err
	}
	var all []T
	for _, i := range s.Of(v.depth) {
		p, err := v.slice(i)
		if err != nil {
			return nil, err
		}
		if p.slices = v.depth; all == nil && v.depth > 1 {
			p.Volume = &v.hash
		}
		one, err := use(p)
		if err != nil {
			return nil, err
		}
		all = append(all, one)
	}
	return all, nil
}

func openVolume(file *bufio.Reader, header []byte, s Slices, m *lease) (volume, error) {
	if header != nil {
		return readNIfTI(file, header, s, m)
	}
	head, err := file.Peek(formatHead)
	if err != nil && err != io.EOF {
		return volume{}, fmt.Errorf("cannot be read: %w", err)
	}
	f := formatOf(head)
	switch {
	case f == nil:
		return volume{}, errNoImage
	case f.Name == niftiName:
		return readNIfTI(file, nil, s, m)
	}
	content, err := readFile(file, m)
	switch {
	case err != nil:
		return volume{}, err
	case f.Name == dicomName:
		return dicomVolume(content, m)
	case f.Name == tiffName:
		return tiffVolume(content, m)
	}
	return volume{depth: 1, slice: func(int) (Image, error) { return f.decode(content, m) }}, nil
}

func mayBeVolume(head []byte) bool {
	f := formatOf(head)
	return f != nil && (f.Name == niftiName || f.Name == dicomName || f.Name == tiffName)
}
