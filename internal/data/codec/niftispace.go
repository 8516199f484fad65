package codec

import (
	"bufio"
	"math"
)

// A Space is where a NIfTI volume lies in its scanner.
type Space struct{ h niftiHeader }

// SpaceOf reads a file's header. ok is false for other formats.
func SpaceOf(in Input) (_ Space, ok bool) {
	h, _, err := openNIfTI(bufio.NewReader(in.File), in.Header)
	return Space{h}, err == nil
}

// Series reports that the file has a fourth dimension.
func (s Space) Series() bool { return s.h.series && !s.h.rgb }

// Holds reports whether a mask's corners lie within half a voxel of the volume's. Scripts often give a mask
// no affine, or the identity: it then fits if its axes run as the volume's do.
func (s Space) Holds(mask Space) bool {
	if s.h.unoriented || mask.h.unoriented {
		return true
	}
	own, axes := s.corners()
	other, otherAxes := mask.corners()
	if mask.h.affine == [3][4]float64{{1}, {1: 1}, {2: 1}} && axes == otherAxes {
		return true
	}
	for w := range 3 {
		row := s.h.affine[w]
		slack := (math.Abs(row[0]) + math.Abs(row[1]) + math.Abs(row[2])) / 2
		for i := range own {
			if math.Abs(own[i][w]-other[i][w]) > slack {
				return false
			}
		}
	}
	return true
}

// corners come in the order in which slices are cut, however the volume is stored. axes tell how that is.
func (s Space) corners() (all [8][3]float64, axes [3]int) {
	axes = s.h.axes()
	for i := range all {
		voxel := [4]float64{3: 1}
		for w, axis := range axes {
			if (i>>w&1 == 1) != (s.h.directions[w][axis] < 0) {
				voxel[axis] = float64(s.h.dims[axis] - 1)
			}
		}
		for j := range 12 {
			all[i][j/4] += float64(s.h.affine[j/4][j%4] * voxel[j%4]) // rounded, so that no processor fuses it
		}
	}
	for w, axis := range axes {
		if s.h.directions[w][axis] < 0 {
			axes[w] = ^axis
		}
	}
	return all, axes
}
