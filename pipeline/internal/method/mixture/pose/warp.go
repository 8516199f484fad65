package pose

import (
	"math"
	"slices"
)

// Affine maps a point to another. Both coordinates run from -1 to 1 over an image, and the numbers
// are the differences from the identity, by rows: xx, xy, x, yx, yy, y.
type Affine [6]float32

// Limit bounds each of the numbers, which keeps the map invertible.
const Limit = 0.45

// Inverse undoes a.
func (a Affine) Inverse() Affine {
	xx, yy := 1+a[0], 1+a[4]
	det := float32(xx*yy) - float32(a[1]*a[3])
	return Affine{
		yy/det - 1, -a[1] / det, (float32(a[1]*a[5]) - float32(yy*a[2])) / det,
		-a[3] / det, xx/det - 1, (float32(a[3]*a[2]) - float32(xx*a[5])) / det,
	}
}

// Coordinate is that of the centre of pixel i of n.
func Coordinate(i, n int) float32 { return float32(float32(2*i+1-n) / float32(n)) }

// Warp returns planes of h x w in which each point has the value at the point that a maps it to, by
// bicubic interpolation. Beyond the border, its pixels repeat.
func (a Affine) Warp(planes []float32, h, w int) []float32 {
	warped, stride := make([]float32, len(planes)), w+2*margin
	padded, area := padEdges(planes, h, w), (h+2*margin)*stride
	us, columns, rows := make([]float32, w), make([]taps, w), make([]taps, w)
	for x := range us {
		us[x] = Coordinate(x, w)
	}
	for y := range h {
		v := Coordinate(y, h)
		for x, u := range us {
			columns[x].set(float32(x)+float32((float32(a[0]*u)+float32(a[1]*v)+a[2])*(float32(w)/2)), w)
			rows[x].set(float32(y)+float32((float32(a[3]*u)+float32(a[4]*v)+a[5])*(float32(h)/2)), h)
		}
		for c := range len(planes) / (h * w) {
			plane, line := padded[c*area:], warped[(c*h+y)*w:][:w]
			for x := range line {
				across, down := &columns[x].weights, &rows[x].weights
				at := rows[x].first*stride + columns[x].first
				var sum float32
				for _, weight := range down {
					p := plane[at : at+4 : at+4]
					sum += float32(weight * ((float32(across[0]*p[0]) + float32(across[1]*p[1])) +
						(float32(across[2]*p[2]) + float32(across[3]*p[3]))))
					at += stride
				}
				line[x] = sum
			}
		}
	}
	return warped
}

// margin is the padding with which four adjacent taps can all be the border's pixel.
const margin = 3

// padEdges returns planes of h x w with their borders repeated margin times, so that no tap needs clamping.
func padEdges(planes []float32, h, w int) []float32 {
	padded := make([]float32, 0, len(planes)/(h*w)*(h+2*margin)*(w+2*margin))
	for plane := range slices.Chunk(planes, h*w) {
		for y := -margin; y < h+margin; y++ {
			row := plane[min(max(y, 0), h-1)*w:][:w]
			left, right := [margin]float32{row[0], row[0], row[0]}, [margin]float32{row[w-1], row[w-1], row[w-1]}
			padded = append(append(append(padded, left[:]...), row...), right[:]...)
		}
	}
	return padded
}

// taps are four adjacent pixels of a padded row or column.
type taps struct {
	first   int
	weights [4]float32
}

// set makes them those around a position among n pixels, weighted by Keys's kernel with PyTorch's
// parameter of -0.75.
func (p *taps) set(at float32, n int) {
	floor := float32(math.Floor(float64(at)))
	t := at - floor
	s := 1 - t
	before, after, blend := float32(-0.75*t*s*s), float32(-0.75*t*t*s), float32(t*t*(1+s+s))
	p.first = min(max(int(floor)-1, -margin), n-1) + margin
	p.weights[0], p.weights[1], p.weights[2], p.weights[3] = before, 1-blend-after, blend-before, after
}
