package annotation

import (
	"cmp"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/regions"
)

// Annotate returns the annotation of each of the n slices that are read of an image. frame says what
// becomes of an image of some size; lying, that it is left as it is stored, whatever its EXIF data say.
func (r *Reader) Annotate(m Marks, g codec.Grid, n int, lying bool, frame func(h, w int) Frame) ([]Packed, error) {
	h, w, err := m.fit(g, r.spec.Unturned)
	if err != nil {
		return nil, err
	}
	m.rotate(h, w)
	turn := 1
	if stored, _ := m.lieAsStored(g, r.spec.Unturned); stored != lying {
		if turn = max(int(g.Orientation), 1); lying && (turn == 6 || turn == 8) { // the others undo themselves
			turn = 14 - turn
		}
	}
	f := frame(h, w)
	if turn >= 5 {
		f = frame(w, h)
	}
	all := make([]Packed, n)
	for slice := range all {
		switch {
		case m.shapes == nil && m.masks == nil:
		case r.spec.Boxes:
			all[slice] = packBoxes(r.boxes(m, h, w, turn, f))
		default:
			canvas := codec.Image{C: 1, H: h, W: w, Pix: make([]uint8, h*w)}
			r.paint(canvas, m, slice)
			all[slice] = packMask(f.scale(canvas.Upright(turn)))
		}
	}
	return all, nil
}

// boxes leaves out what the frame cuts off.
func (r *Reader) boxes(m Marks, h, w, turn int, f Frame) (objects []regions.Object) {
	for _, s := range m.shapes {
		label, b := r.kinds.names[s.value], m.fractions(s.box, h, w)
		if label == 0 {
			continue
		}
		for axis, side := range []int{w, h} { // at least a pixel, within the image
			pixel := 1 / float64(side)
			b[axis] = min(max(b[axis], 0), 1-pixel)
			b[axis+2] = min(max(b[axis+2], b[axis]+pixel), 1)
		}
		if slices.Contains([]int{2, 3, 7, 8}, turn) {
			b[0], b[2] = 1-b[2], 1-b[0]
		}
		if slices.Contains([]int{3, 4, 6, 7}, turn) {
			b[1], b[3] = 1-b[3], 1-b[1]
		}
		sides := [2]int{w, h}
		if turn >= 5 {
			b, sides = [4]float64{b[1], b[0], b[3], b[2]}, [2]int{h, w}
		}
		if box, visible := f.box(b, sides); visible {
			objects = append(objects, regions.Object{Kind: int(label) - 1, Box: box})
		}
	}
	return objects
}

// paint labels the pixels of a canvas: later files over earlier ones, and small shapes over large ones.
func (r *Reader) paint(canvas codec.Image, m Marks, slice int) {
	for _, k := range m.masks {
		at := 0
		for s, n := range runsOf(k.slices[slice]) {
			if label := r.kinds.ofShade(s, k.lossy); label != 0 {
				for i := range n {
					canvas.Pix[at+i] = label
				}
			}
			at += n
		}
	}
	area := func(s shape) float32 { return (s.box[2] - s.box[0]) * (s.box[3] - s.box[1]) }
	sx, sy := 1.0, 1.0
	if m.relative {
		sx, sy = float64(canvas.W), float64(canvas.H)
	}
	for _, s := range slices.SortedStableFunc(slices.Values(m.shapes), func(a, b shape) int { return cmp.Compare(area(b), area(a)) }) {
		label, at := r.kinds.names[s.value], 0
		if label == 0 {
			continue
		}
		if b := s.box; !s.outlined() {
			s.polygons = [][]float32{{b[0], b[1], b[2], b[1], b[2], b[3], b[0], b[3]}}
		}
		for _, p := range s.polygons {
			fillPolygon(canvas, p, sx, sy, label)
		}
		for i, n := range s.runs {
			for j := at; i%2 == 1 && j < at+int(n); j++ {
				canvas.Pix[j%canvas.H*canvas.W+j/canvas.H] = label
			}
			at += int(n)
		}
	}
}

// fillPolygon labels the pixels whose centres lie inside by the even-odd rule, and at least one.
func fillPolygon(canvas codec.Image, p []float32, sx, sy float64, label uint8) {
	vertex := func(i int) (x, y float64) {
		return float64(float64(p[i%len(p)]) * sx), float64(float64(p[(i+1)%len(p)]) * sy)
	}
	after := func(v float64, side int) int { return min(max(int(math.Ceil(v-0.5)), 0), side) } // the first centre from v on
	left, top, right, bottom := canvas.W, canvas.H, 0, 0
	for i := 0; i < len(p); i += 2 {
		x, y := vertex(i)
		left, right = min(left, after(x, canvas.W)), max(right, after(x, canvas.W))
		top, bottom = min(top, after(y, canvas.H)), max(bottom, after(y, canvas.H))
	}
	width := right - left + 1
	crossed := make([]bool, (bottom-top)*width)
	for i := 0; i < len(p); i += 2 {
		x0, y0 := vertex(i)
		x1, y1 := vertex(i + 2)
		for y, end := after(min(y0, y1), canvas.H), after(max(y0, y1), canvas.H); y < end; y++ {
			x := after(x0+(float64(y)+0.5-y0)*(x1-x0)/(y1-y0), canvas.W)
			at := (y-top)*width + min(max(x, left), right) - left
			crossed[at] = !crossed[at]
		}
	}
	filled := false
	for y := top; y < bottom; y++ {
		inside := false
		for x, crosses := range crossed[(y-top)*width:][:width-1] {
			if inside = inside != crosses; inside {
				canvas.Pix[y*canvas.W+left+x], filled = label, true
			}
		}
	}
	if x, y := vertex(0); !filled {
		canvas.Pix[after(y-0.5, canvas.H-1)*canvas.W+after(x-0.5, canvas.W-1)] = label
	}
}
