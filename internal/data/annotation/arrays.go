package annotation

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/format/arrays"
)

func (r *Reader) readNPY(m *Marks, _, file string) error {
	f, err := r.open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	a, err := arrays.OpenNPY(f)
	if err != nil {
		return err
	}
	return eachMask(a, a.Shape, m.addMask)
}

// eachMask visits the masks in an array, each of some shape.
func eachMask(a *arrays.NPY, shape []int, visit func(mask) error) error {
	if i := slices.Index(shape, 1); len(shape) == 3 && i >= 0 {
		shape = slices.Delete(slices.Clone(shape), i, i+1)
	}
	const mostPixels = 1 << 26
	if len(shape) != 2 || shape[0]*shape[1] == 0 || shape[0]*shape[1] > mostPixels || a.Fortran && a.Count() != shape[0]*shape[1] || a.Kind == 'U' || a.Kind == 'S' {
		return fmt.Errorf("has the shape %v, or Fortran order: save each mask as [height, width], with a value for each category in place of channels", a.Shape)
	}
	p := codec.Image{C: 1, H: shape[0], W: shape[1]}
	return a.Each(func(values []byte) error {
		for ; len(values) > 0; values = values[a.Width:] {
			v := a.Number(values)
			if !(v >= 0 && v <= 255) || v != math.Trunc(v) {
				return errors.New("has values that are no whole numbers from 0 to 255: round or threshold them")
			}
			if p.Pix = append(p.Pix, uint8(v)); len(p.Pix) < p.H*p.W {
				continue
			}
			one := p
			if p.Pix = nil; a.Fortran {
				const transposed = 5 // as EXIF calls it
				one.Pix = codec.Image{C: 1, H: p.W, W: p.H, Pix: one.Pix}.Upright(transposed).Pix
			}
			if err := visit(mask{grid: one.Grid(), slices: []codec.Image{one}}); err != nil {
				return err
			}
		}
		return nil
	})
}

// An ArrayFile opens the array of a name for use.
type ArrayFile func(name string, use func(*arrays.NPY) error) error

// The arrays beside one of boxes, as `dploda sample` writes them.
const (
	BoxImages = "box_images"
	boxKinds  = "box_kinds"
)

// ReadArrays visits the marks of each of the n images in the array of a name. Its errors are those of the whole file.
func (r *Reader) ReadArrays(open ArrayFile, images string, n int, visit func(Marks) error) error {
	i := slices.IndexFunc(r.places, func(p place) bool { return p.Images == images })
	if i < 0 {
		return fmt.Errorf("the array %s %w: add it to data.annotations.places", images, ErrMissing)
	}
	empty := r.newMarks()
	empty.File = r.places[i].At
	if r.spec.pixels() {
		return open(empty.File, func(a *arrays.NPY) error {
			if a.Shape[0] != n {
				return errors.New("has another length than that of the images")
			}
			return eachMask(a, a.Shape[1:], func(k mask) error {
				m := empty
				_ = m.addMask(k) // it is the only one
				return visit(m)
			})
		})
	}
	var columns [3][]float32
	for j, name := range []string{empty.File, BoxImages, boxKinds} {
		if err := open(name, func(a *arrays.NPY) error {
			if a.Fortran || a.Kind == 'U' || a.Kind == 'S' || a.Count() > 4*n*regions.MaxObjects {
				return errors.New("is too large, or no array of numbers in C order")
			}
			return a.Each(func(values []byte) error {
				for ; len(values) > 0; values = values[a.Width:] {
					columns[j] = append(columns[j], float32(a.Number(values)))
				}
				return nil
			})
		}); err != nil {
			return err
		}
	}
	all := slices.Repeat([]Marks{empty}, n)
	for j, image := range columns[1] {
		if len(columns[0]) != 4*len(columns[1]) || len(columns[2]) != len(columns[1]) || !(image >= 0 && image < float32(min(n, 1<<24))) || !whole(image) {
			return fmt.Errorf("the arrays %s, %s and %s do not give each box its corners, its image and its category", empty.File, BoxImages, boxKinds)
		}
		m := &all[int(image)]
		if err := m.add(shape{value: strconv.Itoa(int(columns[2][j])), box: [4]float32(columns[0][4*j:])}); err != nil {
			return fmt.Errorf("image %d %w", int(image), m.fault(err))
		}
	}
	for _, m := range all {
		if err := visit(m); err != nil {
			return err
		}
	}
	return nil
}
