package dataset

import (
	"math"
	"slices"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/spool"
)

// arrayValues says what the values of an array mean, where they are kept as they are stored.
type arrayValues struct {
	array *npy
	// fractions says that 0 is black and 1 white. Otherwise a window decides.
	fractions bool
}

// windowed is like images, for an array of other numbers than bytes.
//
// Floats from 0 to 1 are shades, unless the window is meant for such. Other numbers go through the window, as they
// would in a file of 16 bits. Without a window they are read as images reads them.
func (a *npy) windowed(most int64, w Window) (*labelled, error) {
	l, err := a.checkedShape(most)
	if err != nil {
		return nil, err
	}
	stored := new(spool.Buffer)
	smallest := math.Inf(1)
	largest := math.Inf(-1)
	err = a.Each(func(values []byte) error {
		for value := range slices.Chunk(values, a.Width) {
			number := a.Number(value)
			smallest = min(smallest, number)
			largest = max(largest, number)
		}
		_, err := stored.Write(values)
		return err
	})
	if err != nil {
		return nil, err
	}
	const rounding = 0.01 // by which a float may have been pushed past 0 or 1
	takesFractions := w.Own == WindowMinMax || w.Own == WindowPercentiles || w.Low < w.High && w.High <= 1
	switch {
	case math.IsNaN(smallest) || math.IsInf(smallest, 0) || math.IsInf(largest, 0):
		return nil, problem.Damaged.New("holds NaN or infinity: replace those values, as with numpy.nan_to_num")
	case a.Kind == 'f' && smallest >= -rounding && largest <= 1+rounding && !takesFractions:
		l.values = &arrayValues{array: a, fractions: true}
	case w != Window{}:
		l.values = &arrayValues{array: a}
	default:
		return a.asBytes(l, func(add func([]byte) error) error { return inChunks(stored, add) })
	}
	l.pixels = stored
	if a.Fortran && l.steps != [4]int{} {
		l.whole = stored.Slice(0, stored.Len())
	}
	return l, nil
}

func inChunks(b *spool.Buffer, use func([]byte) error) error {
	const chunk = 1 << 16 // a multiple of any number's width
	for at := 0; at < b.Len(); at += chunk {
		if err := use(b.Slice(at, min(chunk, b.Len()-at))); err != nil {
			return err
		}
	}
	return nil
}

// picture is image i of l.
func (n *arrayValues) picture(l *labelled, i int) codec.Image {
	width := n.array.Width
	size := l.c * l.h * l.w
	steps := l.steps
	if steps == [4]int{} {
		steps = [4]int{size, l.h * l.w, l.w, 1}
	}
	var stored []byte
	if l.whole != nil {
		stored = l.whole[i*steps[0]*width:]
	} else {
		stored = l.pixels.Slice(i*size*width, size*width)
	}
	values := make([]float64, 0, size)
	for c := range l.c {
		for y := range l.h {
			for x := range l.w {
				values = append(values, n.array.Number(stored[(c*steps[1]+y*steps[2]+x*steps[3])*width:]))
			}
		}
	}
	p := codec.Image{C: l.c, H: l.h, W: l.w}
	if !n.fractions {
		p.Pix, p.Levels = codec.Quantize(values)
		return p
	}
	for _, v := range values {
		p.Pix = append(p.Pix, shade(v, 0, 1))
	}
	return p
}
