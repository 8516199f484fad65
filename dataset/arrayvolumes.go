package dataset

import (
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/problem"
)

// volumeShape returns the depth, height and width of an array [n, depth, height, width], which may also have one
// channel first or last. It returns nil for other shapes.
func (a *npy) volumeShape() []int {
	switch shape := a.Shape; {
	case len(shape) == 4:
		return shape[1:]
	case len(shape) == 5 && shape[4] == 1:
		return shape[1:4]
	case len(shape) == 5 && shape[1] == 1:
		return shape[2:]
	}
	return nil
}

// needsSlices refuses an array of volumes where no slices are declared.
func (a *npy) needsSlices() error {
	return problem.Volumes.Errorf("has the shape %v: if it holds volumes, say with data.slices.count (--slices N of 'dploda init') how many slices of each to read; "+
		"of images, one dimension of [n, height, width, channels] must be 1 (grey) or 3 (RGB)", a.Shape)
}

// volumes reads an array of volumes that has at most so many voxels, and keeps their declared slices. Any numbers but
// uint8 go through the window, each slice by itself, so no volume decides how another is read.
func (a *npy) volumes(most int64, declared codec.Slices) (*labelled, error) {
	shape := a.volumeShape()
	switch n := a.Count(); {
	case shape == nil || a.Kind == 'U' || a.Kind == 'S':
		return nil, problem.ArrayShape.Errorf("has the shape %v, but slices are to be read, as after 'dploda init --slices': volumes are numbers of the shape [n, depth, height, width]", a.Shape)
	case a.Fortran:
		return nil, problem.ArrayShape.New("has volumes in Fortran order; save numpy.ascontiguousarray of it")
	case n == 0:
		return nil, errors.New("holds no pixels")
	case int64(n) > most:
		return nil, fmt.Errorf("announces %d bytes, more than its file can well hold", n)
	}
	l := new(labelled)
	size := shape[0] * shape[1] * shape[2] * a.Width
	var pending []byte
	err := a.Each(func(values []byte) error {
		pending = append(pending, values...)
		for len(pending) >= size {
			cut, err := a.volume(shape, pending[:size]).Cut(declared)
			if err != nil {
				return err
			}
			l.slices = append(l.slices, cut...)
			l.perVolume = len(cut)
			pending = pending[size:]
		}
		return nil
	})
	return l, err
}

func (a *npy) volume(shape []int, stored []byte) codec.Array {
	v := codec.Array{Depth: shape[0], Height: shape[1], Width: shape[2]}
	if a.bytes() {
		v.Bytes = stored
		return v
	}
	for value := range slices.Chunk(stored, a.Width) {
		v.Values = append(v.Values, a.Number(value))
	}
	return v
}

// count is the number of images or volumes in the array.
func (l *labelled) count() int {
	if l.slices != nil {
		return len(l.slices) / l.perVolume
	}
	size := l.c * l.h * l.w
	if l.values != nil {
		size *= l.values.array.Width
	}
	return l.pixels.Len() / size
}

// labelSlices turns a label for each volume into one for each slice.
func (l *labelled) labelSlices() {
	if l.slices == nil {
		return
	}
	var labels []uint16
	for _, label := range l.labels {
		labels = append(labels, slices.Repeat([]uint16{label}, l.perVolume)...)
	}
	l.labels = labels
}

// volumeNames names the volume of each slice. It returns nil for an array of images.
func (l *labelled) volumeNames(split Split) []string {
	format := "volume %d"
	if split == Test {
		format = "test volume %d"
	}
	var names []string
	for i := range l.slices {
		names = append(names, fmt.Sprintf(format, i/l.perVolume))
	}
	return names
}

// planes returns the plane of each slice.
func (l *labelled) planes() []codec.Plane {
	var planes []codec.Plane
	for _, p := range l.slices {
		planes = append(planes, p.Plane)
	}
	return planes
}

// originals returns the pictures, with the slices of a volume as those of one file.
func (l *labelled) originals() *originals {
	each := max(l.perVolume, 1)
	with := func(file int, use func(int, codec.Image)) error {
		for i := file * each; i < (file+1)*each; i++ {
			use(i, l.picture(i))
		}
		return nil
	}
	return &originals{l.count(), with, func() error { return nil }}
}
