package dataset

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"golang.org/x/text/unicode/norm"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/spool"
	"github.com/dploda/dploda/internal/format/arrays"
)

// labelled are images of one shape and their labels as a file holds them.
type labelled struct {
	c, h, w int
	// steps are the distances in pixels of neighbouring images, channels, rows and
	// columns. Without them the images follow each other by channel, row, column.
	steps  [4]int
	pixels *spool.Buffer
	whole  []uint8 // all pixels, where those of an image do not lie together
	labels []uint16
	// names are the labels' names, if the data have any.
	names   []string
	anySide bool // idx files may hold images beyond maxSide
	// slices take the place of the shape and the pixels in an array of volumes, which has perVolume of them for each.
	slices    []codec.Image
	perVolume int
	// values is set where pixels holds the array's own numbers, and not a byte for each.
	values *arrayValues
}

// picture is image i.
func (l *labelled) picture(i int) codec.Image {
	if l.slices != nil {
		return l.slices[i]
	}
	if l.values != nil {
		return l.values.picture(l, i)
	}
	n := l.c * l.h * l.w
	var stored []uint8
	if l.whole != nil {
		stored = l.whole[i*l.steps[0]:]
	} else if stored = l.pixels.Slice(i*n, n); l.steps == [4]int{} {
		return codec.Image{C: l.c, H: l.h, W: l.w, Pix: stored}
	}
	p := codec.Image{C: l.c, H: l.h, W: l.w, Pix: make([]uint8, n)}
	for c := range l.c {
		for y := range l.h {
			from, row, step := stored[c*l.steps[1]+y*l.steps[2]:], p.Pix[(c*l.h+y)*l.w:][:l.w], l.steps[3]
			for x := range row {
				row[x] = from[x*step]
			}
		}
	}
	return p
}

// transformed is the data set of the images.
func (l *labelled) transformed(t Transform, classes []string) (*Memory, error) {
	if t == (Transform{}) && l.slices == nil && l.steps == [4]int{} && (l.anySide || max(l.h, l.w) <= maxSide) { // no second copy is needed
		return fromSpool(l.c, l.h, l.w, classes, l.pixels, l.labels)
	}
	b := builder{transform: t}
	for i, label := range l.labels {
		if err := b.add(l.picture(i), int(label)); err != nil {
			return nil, fmt.Errorf("image %d %w", i, err)
		}
	}
	return b.memory(classes)
}

// npy is an array of images or of labels.
type npy struct{ *arrays.NPY }

func openNPY(file io.Reader) (*npy, error) {
	a, err := arrays.OpenNPY(file)
	if err == nil && (len(a.Shape) == 0 || len(a.Shape) > 4 && (&npy{a}).volumeShape() == nil) {
		err = problem.ArrayShape.Errorf("has %d dimensions; images have 3 or 4, volumes 4 and labels 1", len(a.Shape))
	}
	return &npy{a}, err
}

// images reads an array [n, height, width], [n, height, width, channels] or
// [n, channels, height, width] that takes at most so many bytes. Where slices are declared, it holds volumes.
func (a *npy) images(most int64, declared codec.Slices) (*labelled, error) {
	if declared.Count > 0 {
		return a.volumes(most, declared)
	}
	l, err := a.checkedShape(most)
	if err != nil {
		return nil, err
	}
	return a.asBytes(l, a.Each)
}

// checkedShape is imageShape, for an array that has pixels and takes at most so many bytes.
func (a *npy) checkedShape(most int64) (*labelled, error) {
	l, err := a.imageShape()
	switch n := a.Count(); {
	case err != nil:
		return nil, err
	case n == 0:
		return nil, errors.New("holds no pixels")
	case int64(n) > most:
		return nil, fmt.Errorf("announces %d bytes, more than its file can well hold", n)
	}
	return l, nil
}

// asBytes gives l its pixels. each hands over the array's values, some at a time.
func (a *npy) asBytes(l *labelled, each func(func(values []byte) error) error) (*labelled, error) {
	s := toBytes{array: a, pixels: &spool.Buffer{}}
	if err := each(s.add); err != nil {
		return nil, err
	}
	if l.pixels = s.pixels; a.Fortran && l.steps != [4]int{} {
		l.whole = l.pixels.Slice(0, l.pixels.Len())
	}
	return l, s.check(l)
}

func (a *npy) bytes() bool { return a.Kind == 'u' && a.Width == 1 }

// imageShape says where the pixels of each image lie.
func (a *npy) imageShape() (*labelled, error) {
	shape := a.Shape
	switch {
	case a.Kind == 'U' || a.Kind == 'S':
		return nil, errors.New("holds text; images are uint8 from 0 to 255")
	case len(shape) > 4:
		return nil, a.needsSlices()
	case len(shape) < 3:
		return nil, problem.ArrayShape.Errorf("has %d dimensions; images have [n, height, width] or [n, height, width, channels]: reshape it", len(shape))
	}
	steps := make([]int, len(shape))
	for at, d := 1, 0; d < len(shape); d++ {
		k := len(shape) - 1 - d // the last index runs fastest
		if a.Fortran {
			k = d
		}
		steps[k], at = at, at*shape[k]
	}
	l := &labelled{c: 1, h: shape[1], w: shape[2]}
	if len(shape) == 3 {
		l.steps = [4]int{steps[0], 0, steps[1], steps[2]}
	} else {
		channels := func(d int) bool { return shape[d] == 1 || shape[d] == 3 }
		switch {
		case channels(3) && channels(1) && !a.bytes(): // of bytes they have always come last
			return nil, problem.ArrayShape.Errorf("has the shape %v, in which the channels may come first or last: save it as uint8 with the shape [n, height, width, channels]", shape)
		case channels(3):
			l.c, l.steps = shape[3], [4]int{steps[0], steps[3], steps[1], steps[2]}
		case channels(1):
			l.c, l.h, l.w, l.steps = shape[1], shape[2], shape[3], [4]int(steps)
		default:
			return nil, a.needsSlices()
		}
	}
	if plane := l.h * l.w; l.steps[0] == l.c*plane && l.steps[2] == l.w && l.steps[3] == 1 && (l.c == 1 || l.steps[1] == plane) {
		l.steps = [4]int{} // as a picture has them
	}
	return l, nil
}

// toBytes makes bytes of an array's numbers. Whole numbers from 0 to 255 are bytes of
// whatever type; fractions from 0 to 1 are bytes divided by 255.
type toBytes struct {
	array     *npy
	pixels    *spool.Buffer
	brightest uint8
	// fraction and beyond are what was seen of floats: a value between two whole
	// numbers, and one over 1. Until there is one over 1 they count as fractions.
	fraction, beyond bool
}

func (s *toBytes) add(values []byte) error {
	a := s.array
	if a.bytes() {
		s.pixels.Write(values)
		return nil
	}
	pix := make([]uint8, 0, len(values)/a.Width)
	for ; len(values) > 0; values = values[a.Width:] {
		v := a.Number(values)
		whole := v == math.Trunc(v)
		switch {
		case a.Kind == 'b':
			v = 255 * min(v, 1) // true is white
		case !(v >= 0 && v <= 255): // NaN, too
			return s.unclear()
		case a.Kind == 'f':
			s.fraction = s.fraction || !whole
			if v > 1 && !s.beyond {
				s.beyond = true
				s.pixels.Write(pix)
				s.pixels, pix = unscaled(s.pixels), pix[:0]
			}
			if s.beyond && s.fraction {
				return s.unclear()
			}
			if !s.beyond {
				v = math.Round(255 * v)
			}
		}
		pix, s.brightest = append(pix, uint8(v)), max(s.brightest, uint8(v))
	}
	s.pixels.Write(pix)
	return nil
}

// unscaled is pixels that were taken for fractions as whole numbers: 0 and 1 alone, if there is no
// fraction.
func unscaled(scaled *spool.Buffer) *spool.Buffer {
	var whole spool.Buffer
	for at := 0; at < scaled.Len(); at += 1 << 16 {
		whole.Write(bytes.ReplaceAll(scaled.Slice(at, min(1<<16, scaled.Len()-at)), []byte{255}, []byte{1}))
	}
	return &whole
}

func (s *toBytes) unclear() error {
	if s.array.Kind == 'f' {
		return problem.ArrayRange.New("has floats that are neither all from 0 to 1 nor all whole numbers from 0 to 255: scale them and save uint8, 0 for black and 255 for white")
	}
	return problem.ArrayRange.New("has numbers outside 0 to 255: scale them and save uint8, 0 for black and 255 for white")
}

// check refuses images of zeros and ones alone whose white may be 1 or 255. Beside
// floats over 1 it looks at each image for itself: what one image is read as must not
// follow from another person's.
func (s *toBytes) check(l *labelled) error {
	unclear := false
	switch a := s.array; {
	case a.Kind == 'f' && s.beyond:
		for i := range a.Shape[0] {
			unclear = unclear || slices.Max(l.picture(i).Pix) == 1
		}
	case (a.Kind == 'i' || a.Kind == 'u') && !a.bytes():
		unclear = s.brightest == 1
	}
	if unclear {
		return problem.ArrayRange.New("has images of nothing but 0 and 1, and 1 may be white or nearly black: save uint8, 0 for black and 255 for white")
	}
	return nil
}

// classes reads an array of labels: whole numbers or text [n] or [n, 1], or [n, classes]
// with a 1 in the column of the class.
func (a *npy) classes() (labels []uint16, names []string, err error) {
	columns := 1
	if len(a.Shape) == 2 {
		columns = a.Shape[1]
	}
	switch {
	case len(a.Shape) > 2 && min(a.Shape[1], a.Shape[2]) > 1:
		return nil, nil, problem.ArrayShape.Errorf("has the shape %v, as masks or boxes have, which are not read; labels are one whole number or word for each image", a.Shape)
	case len(a.Shape) > 2 || columns < 1 || columns > maxClasses:
		return nil, nil, problem.ArrayShape.Errorf("has the shape %v; labels are one whole number or word for each image", a.Shape)
	case a.Fortran && columns > 1:
		return nil, nil, errors.New("has labels in Fortran order; save numpy.ascontiguousarray of it")
	case a.Kind == 'U' || a.Kind == 'S':
		return a.words(columns)
	}
	hot, column := -1, 0 // of the row under way
	err = a.Each(func(values []byte) error {
		for ; len(values) > 0; values = values[a.Width:] {
			v := a.Number(values)
			switch {
			case v != math.Trunc(v):
				return errors.New("has labels that are no whole numbers; measurements need a few ranges, as numpy.digitize or bins= of fit in Python give them")
			case !(v >= 0 && v < maxClasses):
				return fmt.Errorf("has labels that are negative or more than %d", maxClasses-1)
			case columns == 1:
				labels = append(labels, uint16(v))
				continue
			case v > 1 || v == 1 && hot >= 0:
				return severalLabels(a.Shape)
			case v == 1:
				hot = column
			}
			if column++; column < columns {
				continue
			}
			if hot < 0 {
				return severalLabels(a.Shape)
			}
			labels, hot, column = append(labels, uint16(hot)), -1, 0
		}
		return nil
	})
	return labels, nil, err
}

func severalLabels(shape []int) error {
	return problem.ArrayShape.Errorf("has the shape %v with none or several labels for an image; each image has one class: save one whole number or word for each, or pass multi-hot arrays to fit in Python", shape)
}

// words reads labels in words and numbers them in the order of the names.
func (a *npy) words(columns int) (labels []uint16, names []string, err error) {
	if columns > 1 {
		return nil, nil, severalLabels(a.Shape)
	}
	var all labelNames
	err = a.Each(func(values []byte) error {
		for ; len(values) > 0; values = values[a.Size():] {
			name, err := a.Text(values)
			if err != nil {
				return err
			}
			if err := all.add(name); err != nil {
				return err
			}
		}
		return nil
	})
	labels, names = all.sorted()
	return labels, names, err
}

// labelNames are labels in words, as they come.
type labelNames struct {
	labels []uint16 // each the place of its name
	names  []string
	place  map[string]uint16
}

func (l *labelNames) add(name string) error {
	at, ok := l.place[name]
	if !ok {
		if len(l.names) == maxClasses {
			return fmt.Errorf("has more than %d different labels", maxClasses)
		}
		if l.place == nil {
			l.place = map[string]uint16{}
		}
		at = uint16(len(l.names))
		l.place[name], l.names = at, append(l.names, name)
	}
	l.labels = append(l.labels, at)
	return nil
}

// sorted are the labels as numbers of the names in their order.
func (l *labelNames) sorted() ([]uint16, []string) {
	names := slices.Sorted(slices.Values(l.names))
	number := make([]uint16, len(names))
	for i, name := range names {
		number[l.place[name]] = uint16(i)
	}
	for i, at := range l.labels {
		l.labels[i] = number[at]
	}
	return l.labels, names
}

// bind makes the labels numbers of the declared classes, and says which these are. With nil
// ones they are the names that the data carry or else the labels that occur.
func (l *labelled) bind(declared []string) ([]string, error) {
	switch {
	case declared == nil && l.names == nil:
		return compact(l.labels), nil
	case declared == nil:
		return l.names, nil
	case l.names == nil:
		return declared, nil
	}
	place := map[string]int{}
	for i, name := range declared {
		place[norm.NFC.String(name)] = i
	}
	number := make([]uint16, len(l.names))
	for i, name := range l.names {
		at, ok := place[norm.NFC.String(name)]
		if !ok {
			return nil, problem.OtherClass.Errorf("the label %q is no class of data.class_names: declare it there", name)
		}
		number[i] = uint16(at)
	}
	for i, label := range l.labels {
		if int(label) >= len(number) {
			return nil, labelError(len(number))
		}
		l.labels[i] = number[label]
	}
	return declared, nil
}
