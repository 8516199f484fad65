// Package pose registers images to a template by affine maps, and warps them. Stored mixtures depend on its bits.
package pose

import (
	"github.com/dploda/dploda/internal/device/numeric/dct"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// Source: trials on the sets of tools/suite.py.
const (
	thumbSide     = 16
	ThumbnailArea = thumbSide * thumbSide
	thumbBlur     = 0.6 // a Gaussian's deviation, in the thumbnail's pixels

	Size      = len(Affine{})
	poseSteps = 5
	// An image counts as at most this many times its template, so a faint template moves nothing.
	maxContrast = 2
)

// NewThumbnail returns the map from a plane to its thumbnail.
func NewThumbnail(h, w int) *dct.Separable {
	size := [2]int{h, w}
	gaussian := func(axis, to, from int) float32 {
		d := (Coordinate(to, thumbSide) - Coordinate(from, size[axis])) * float32(min(size[axis], thumbSide)) / (2 * thumbBlur)
		return linalg.Exp(-d * d / 2)
	}
	var mass [2][thumbSide]float32
	for axis, n := range size {
		for i := range thumbSide * n {
			mass[axis][i/n] += gaussian(axis, i/n, i%n)
		}
	}
	return dct.NewSeparable(size, [2]int{thumbSide, thumbSide}, func(axis, to, from int) float32 { return gaussian(axis, to, from) / mass[axis][to] })
}

// Centred takes the mean off x, in place.
func Centred(x []float32) []float32 {
	var mean float32
	for _, v := range x {
		mean += float32(v / float32(len(x)))
	}
	for i := range x {
		x[i] -= mean
	}
	return x
}

// jacobian is [number][pixel]: how a thumbnail changes with each number of the map that warps it.
func jacobian(thumb []float32) []float32 {
	const last = thumbSide - 1
	rows := make([]float32, Size*ThumbnailArea)
	for y := range thumbSide {
		for x := range thumbSide {
			dx := (thumb[y*thumbSide+min(x+1, last)] - thumb[y*thumbSide+max(x-1, 0)]) * (thumbSide / 4)
			dy := (thumb[min(y+1, last)*thumbSide+x] - thumb[max(y-1, 0)*thumbSide+x]) * (thumbSide / 4)
			u, v := Coordinate(x, thumbSide), Coordinate(y, thumbSide)
			for j, change := range (Affine{dx * u, dx * v, dx, dy * u, dy * v, dy}) {
				rows[j*ThumbnailArea+y*thumbSide+x] = change
			}
		}
	}
	return rows
}

// A Template is a centred thumbnail, with what all registrations to it share.
type Template struct {
	// Stiffness adds to the prior the image's energy over the share of it that the template explains. That holds still
	// an image that is unlike the template, and what the template does not determine, such as a shift along an edge.
	Stiffness float32

	pixels, jacobian []float32
	energy           float32
	hessian          [Size][Size]float32
}

// NewTemplate keeps pixels, which must not change.
func NewTemplate(pixels []float32) *Template {
	t := &Template{pixels: pixels, jacobian: jacobian(pixels), energy: linalg.Dot(pixels, pixels)}
	for j := range t.hessian {
		copy(t.hessian[j][:], linalg.Apply(t.jacobian[:(j+1)*ThumbnailArea], t.jacobian[j*ThumbnailArea:][:ThumbnailArea]))
	}
	return t
}

// Blank reports that the template moves no thumbnail.
func (t *Template) Blank() bool { return !(t.energy > 1e-6) }

// Register returns the map that warps a thumbnail onto the template, up to brightness and contrast,
// and the share of the squared difference that it explains. It takes Gauss-Newton steps (Lucas and
// Kanade 1981), with a prior toward the identity that grows with the difference.
func (t *Template) Register(thumb []float32) (a Affine, explained float32) {
	if t.Blank() {
		return a, 0
	}
	residual := make([]float32, ThumbnailArea)
	var first float32
	for step := range poseSteps {
		a.WarpTo(residual, thumb, thumbSide, thumbSide)
		Centred(residual)
		gain := min(max(linalg.Dot(residual, t.pixels)/t.energy, 0), maxContrast)
		linalg.AddScaled(residual, -gain, t.pixels)
		prior := linalg.Dot(residual, residual) + 1e-4
		if step == 0 {
			first = prior
		}
		explained = max(1-prior/first, 0)
		matched := float32(gain*gain*t.energy) + 1e-6
		prior += t.Stiffness * (prior + matched) * (prior + matched) / matched
		system, gradient := t.hessian, Affine(linalg.Apply(t.jacobian, residual))
		for j := range a {
			linalg.Scale(system[j][:], gain*gain)
			system[j][j] += prior
			gradient[j] = float32(gain*gradient[j]) + float32(prior*a[j])
		}
		for j, change := range solve(system, gradient) {
			a[j] = min(max(a[j]-change, -Limit), Limit)
		}
	}
	return a, explained
}

// solve returns x with A x = b, by elimination. A is positive definite, and given by its lower triangle.
func solve(a [Size][Size]float32, b Affine) (x Affine) {
	for i := range a {
		a[i][i] = max(a[i][i], 1e-6)
		for j := i + 1; j < len(a); j++ {
			factor := a[j][i] / a[i][i]
			for k := i + 1; k <= j; k++ {
				a[j][k] -= float32(factor * a[k][i])
			}
			b[j] -= float32(factor * b[i])
		}
	}
	for i := len(a) - 1; i >= 0; i-- {
		for j := i + 1; j < len(a); j++ {
			b[i] -= float32(a[j][i] * x[j])
		}
		x[i] = b[i] / a[i][i]
	}
	return x
}
