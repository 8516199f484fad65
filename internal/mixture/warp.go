package mixture

import "math"

// affine maps a point to another. Both coordinates run from -1 to 1 over an image, and the numbers
// are the differences from the identity, by rows: xx, xy, x, yx, yy, y.
type affine [6]float32

// maxAffine bounds each of the numbers, which keeps the map invertible.
const maxAffine = 0.45

func (a affine) inverse() affine {
	xx, yy := 1+a[0], 1+a[4]
	det := float32(xx*yy) - float32(a[1]*a[3])
	return affine{
		yy/det - 1, -a[1] / det, (float32(a[1]*a[5]) - float32(yy*a[2])) / det,
		-a[3] / det, xx/det - 1, (float32(a[3]*a[2]) - float32(xx*a[5])) / det,
	}
}

// coordinate is that of the centre of pixel i of n.
func coordinate(i, n int) float32 { return float32(float32(2*i+1-n) / float32(n)) }

// warp returns planes of h x w in which each point has the value at the point that a maps it to, by
// bicubic interpolation. Beyond the border, its pixels repeat.
func (a affine) warp(planes []float32, h, w int) []float32 {
	warped := make([]float32, len(planes))
	for y := range h {
		for x := range w {
			u, v := coordinate(x, w), coordinate(y, h)
			columns, across := cubic(float32(x)+float32((float32(a[0]*u)+float32(a[1]*v)+a[2])*(float32(w)/2)), w)
			rows, down := cubic(float32(y)+float32((float32(a[3]*u)+float32(a[4]*v)+a[5])*(float32(h)/2)), h)
			for first := 0; first < len(planes); first += h * w {
				var sum float32
				for i, row := range rows {
					p := planes[first+row*w:]
					sum += float32(down[i] * ((float32(across[0]*p[columns[0]]) + float32(across[1]*p[columns[1]])) +
						(float32(across[2]*p[columns[2]]) + float32(across[3]*p[columns[3]]))))
				}
				warped[first+y*w+x] = sum
			}
		}
	}
	return warped
}

// cubic returns the four pixels of n around a position, and their weights by Keys's kernel with
// PyTorch's parameter of -0.75.
func cubic(at float32, n int) (pixels [4]int, weights [4]float32) {
	floor := float32(math.Floor(float64(at)))
	t, i := at-floor, int(floor)
	s := 1 - t
	before, after, blend := float32(-0.75*t*s*s), float32(-0.75*t*t*s), float32(t*t*(1+s+s))
	return [4]int{min(max(i-1, 0), n-1), min(max(i, 0), n-1), min(max(i+1, 0), n-1), min(max(i+2, 0), n-1)},
		[4]float32{before, 1 - blend - after, blend - before, after}
}
