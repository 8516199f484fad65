package codec

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"fmt"
	"io"

	"github.com/dploda/dploda/internal/data/problem"
)

// Slices select the images of a NIfTI file, a multi-frame DICOM file or a TIFF stack. The slices of
// one file always belong to one unit.
type Slices struct {
	Count  int    `json:"count"`            // evenly spaced in each plane; a volume with fewer gives all of its own
	Middle int    `json:"middle,omitempty"` // the percentage of the depth that they span; 0 means 100
	Plane  string `json:"plane,omitempty"`  // of NIfTI volumes: axial (or ""), coronal, sagittal or AllPlanes
	// By is ByMasks where each volume's own masks choose its slices. The caller then gives them as Input.Only.
	By string `json:"by,omitempty"`
	// Sequences names up to three aligned sequences, separated by commas, which become the channels of each slice. The
	// caller reads them one by one.
	Sequences string `json:"sequences,omitempty"`
}

// ByMasks is the value of Slices.By.
const ByMasks = "masks"

// WithMasks returns the slices for volumes that have masks.
func (s Slices) WithMasks() Slices {
	if s.Count > 0 {
		s.By = ByMasks
	}
	return s
}

// A Plane is the direction in which a slice is cut. An image that does not say counts as axial.
type Plane uint8

// The planes, in the order in which their slices are read.
const (
	Axial Plane = iota
	Coronal
	Sagittal

	PlaneCount = 3
)

// AllPlanes is the Slices.Plane that cuts a volume in all three.
const AllPlanes = "all"

func (p Plane) String() string { return [PlaneCount]string{"axial", "coronal", "sagittal"}[p] }

// normal is the axis that crosses the plane: 0 points to the right, 1 to the front and 2 to the top.
func (p Plane) normal() int { return int(Sagittal - p) }

// Planes returns those that are cut. It returns none for an unknown name.
func (s Slices) Planes() []Plane {
	var planes []Plane
	for p := range Plane(PlaneCount) {
		if s.Plane == AllPlanes || cmp.Or(s.Plane, Axial.String()) == p.String() {
			planes = append(planes, p)
		}
	}
	return planes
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

// fewVolumes refuses a file that lacks a declared sequence.
func fewVolumes(volumes, wanted int) error {
	return problem.Sequences.Errorf("has no sequence %d, since its fourth dimension has the length %d, and sequences count from 0", wanted, volumes)
}

// UseSlices is Use for each declared slice of a volume. Any other image is one slice.
func UseSlices[T any](in Input, s Slices, use func(Image) (T, error)) ([]T, error) {
	if s.Count <= 0 {
		one, err := Use(in, use)
		return []T{one}, err
	}
	m := lease{volume: true}
	defer m.release()
	stacks, err := openStacks(in, s, &m)
	if err != nil {
		return nil, err
	}
	return useStacks(stacks, in, s, use)
}

func useStacks[T any](stacks []volume, in Input, s Slices, use func(Image) (T, error)) ([]T, error) {
	var all []T
	for _, v := range stacks {
		for _, i := range in.chosen(s, v.depth) {
			p, err := v.slice(i)
			if err != nil {
				return nil, err
			}
			p.slices = v.depth
			if all == nil && v.depth > 1 {
				p.Volume = new(v.hash) // a copy, which keeps no voxels alive
			}
			one, err := use(p)
			if err != nil {
				return nil, err
			}
			all = append(all, one)
		}
	}
	return all, nil
}

// openStacks returns a file's volume as it is cut in each plane. Only NIfTI files can be cut in another plane than their own.
func openStacks(in Input, s Slices, m *lease) ([]volume, error) {
	file := bufio.NewReader(in.File)
	if in.Header != nil {
		return readNIfTI(file, in, s, m)
	}
	head, err := file.Peek(formatHead)
	if err != nil && err != io.EOF {
		return nil, fmt.Errorf("cannot be read: %w", err)
	}
	f := formatOf(head)
	switch {
	case f == nil:
		return nil, errNoImage
	case f.Name == niftiName:
		return readNIfTI(file, in, s, m)
	case in.Volume > 0:
		return nil, fewVolumes(1, in.Volume)
	}
	content, err := readFile(file, m)
	if err != nil {
		return nil, err
	}
	v := volume{depth: 1, slice: func(int) (Image, error) { return f.decode(content, m) }}
	switch f.Name {
	case dicomName:
		v, err = dicomVolume(content, m)
	case tiffName:
		v, err = tiffVolume(content, m)
	}
	return []volume{v}, err
}

func mayBeVolume(head []byte) bool {
	f := formatOf(head)
	return f != nil && (f.Name == niftiName || f.Name == dicomName || f.Name == tiffName)
}
