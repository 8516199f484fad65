package pose

import "github.com/dploda/dploda/internal/device/numeric/warp"

// Affine maps a point to another. Both coordinates run from -1 to 1 over an image, and the numbers
// are the differences from the identity, by rows: xx, xy, x, yx, yy, y.
type Affine [6]float32

// Limit bounds each number of a pose.
// Source: below ½, the map stays invertible.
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

// Coordinate returns the centre of pixel i of n, on an axis from -1 to 1.
func Coordinate(i, n int) float32 { return float32(float32(2*i+1-n) / float32(n)) }

// WarpTo writes planes of h x w in which each point has the value at the point that a maps it to, by
// bicubic interpolation. Beyond the border, its pixels repeat. dst may be planes.
func (a Affine) WarpTo(dst, planes []float32, h, w int) {
	us := make([]float32, w)
	for x := range us {
		us[x] = Coordinate(x, w)
	}
	halfW, halfH := float32(w)/2, float32(h)/2
	warp.Bicubic(dst, planes, h, w, func(y int, xs, ys []float32) {
		v := Coordinate(y, h)
		across, down := float32(a[1]*v), float32(a[4]*v)
		for x, u := range us {
			xs[x] = float32(x) + float32((float32(a[0]*u)+across+a[2])*halfW)
			ys[x] = float32(y) + float32((float32(a[3]*u)+down+a[5])*halfH)
		}
	})
}
