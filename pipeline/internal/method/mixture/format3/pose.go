package format3

import (
	"slices"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/numeric/dct"
)

// A Gaussian over pixels cannot move an outline: it draws several faint ones. So each image is
// first registered to its class's template, a thumbnail of the released mean. Its pose, the affine
// map that does so, is among the features, and its layout is taken after it.

const (
	thumbSide = 16
	thumbArea = thumbSide * thumbSide
	thumbBlur = 0.6 // a Gaussian's deviation, in the thumbnail's pixels

	poseSize  = len(affine{})
	poseSteps = 5
	// An image counts as at most this many times its template, so a faint template moves nothing.
	maxContrast = 2
	// Poses are kept if they explain this share of the images' differences from their templates. They
	// explain 0.5 of digits, 0.3 to 0.4 of cells and clothes, where they do not pay, and 0.04 of scenes.
	minExplained = 0.45
)

// newThumbnail returns the map from a plane to its thumbnail.
func newThumbnail(h, w int) *dct.Separable {
	size := [2]int{h, w}
	gaussian := func(axis, to, from int) float32 {
		d := (coordinate(to, thumbSide) - coordinate(from, size[axis])) * float32(min(size[axis], thumbSide)) / (2 * thumbBlur)
		return exp(-d * d / 2)
	}
	var mass [2][thumbSide]float32
	for axis, n := range size {
		for i := range thumbSide * n {
			mass[axis][i/n] += gaussian(axis, i/n, i%n)
		}
	}
	return dct.NewSeparable(size, [2]int{thumbSide, thumbSide}, func(axis, to, from int) float32 { return gaussian(axis, to, from) / mass[axis][to] })
}

func (m *Mixture) template(class int) []float32 { return m.templates[class*thumbArea:][:thumbArea] }

// findTemplates takes them from the classes' means.
func (m *Mixture) findTemplates() {
	for class := range m.Classes {
		brightness := m.idct.Apply(m.scatter(m.mean(class * m.Components))[:m.area()])
		copy(m.template(class), centred(m.thumbnail.Apply(brightness)))
	}
}

// chooseRegistration decides by the first sum of classStage, and beyond its noise, whether images get
// poses, rotations or neither.
func (m *Mixture) chooseRegistration(sum []float32) {
	var explained float32
	for k := 0; k < m.total(); k += m.Components {
		explained += sum[k*m.residualBlock()+m.features()+2]
	}
	noise, whole := float32(m.sigma*sqrt(float32(m.Classes))), explainedWeight*m.totalCount()
	switch clear(m.templates); {
	case explained-noise > minExplained*whole:
		m.findTemplates()
	case explained+noise < maxExplained*whole && m.isotropic():
		m.oriented[0] = 1
	}
}

// withoutPoses says that every pose is the identity.
func (m *Mixture) withoutPoses() bool { return slices.Max(m.templates) == 0 && !m.isOriented() }

// clearPoses removes what noise put into the poses of a mixture that has none.
func (m *Mixture) clearPoses() {
	for k := range m.total() {
		clear(m.mean(k)[m.Frequencies:][:poseSize])
	}
	clear(m.basis[m.Frequencies*m.Directions:][:poseSize*m.Directions])
}

// centred takes the mean off x, in place.
func centred(x []float32) []float32 {
	var mean float32
	for _, v := range x {
		mean += v / float32(len(x))
	}
	for i := range x {
		x[i] -= mean
	}
	return x
}

// jacobian is [number][pixel]: how a thumbnail changes with each number of the map that warps it.
func jacobian(thumb []float32) []float32 {
	const last = thumbSide - 1
	rows := make([]float32, poseSize*thumbArea)
	for y := range thumbSide {
		for x := range thumbSide {
			dx := (thumb[y*thumbSide+min(x+1, last)] - thumb[y*thumbSide+max(x-1, 0)]) * (thumbSide / 4)
			dy := (thumb[min(y+1, last)*thumbSide+x] - thumb[max(y-1, 0)*thumbSide+x]) * (thumbSide / 4)
			u, v := coordinate(x, thumbSide), coordinate(y, thumbSide)
			for j, change := range (affine{dx * u, dx * v, dx, dy * u, dy * v, dy}) {
				rows[j*thumbArea+y*thumbSide+x] = change
			}
		}
	}
	return rows
}

// register returns the map that warps planes onto their class's template, up to brightness and contrast,
// and the share of the squared difference that it explains. It takes Gauss-Newton steps (Lucas and
// Kanade 1981), with a prior toward the identity that grows with the difference.
func (m *Mixture) register(planes []float32, class int) (a affine, explained float32) {
	template := m.template(class)
	energy := dot(template, template)
	if !(energy > 1e-6) {
		return a, 0
	}
	thumb, rows := m.thumbnail.Apply(planes[:m.area()]), jacobian(template)
	var hessian [poseSize][poseSize]float32
	for j := range hessian {
		copy(hessian[j][:], apply(rows[:(j+1)*thumbArea], rows[j*thumbArea:][:thumbArea]))
	}
	var first float32
	for step := range poseSteps {
		residual := centred(a.warp(thumb, thumbSide, thumbSide))
		gain := min(max(dot(residual, template)/energy, 0), maxContrast)
		kernel.AddScaled(residual, -gain, template)
		prior := dot(residual, residual) + 1e-4
		if step == 0 {
			first = prior
		}
		explained = max(1-prior/first, 0)
		system, gradient := hessian, affine(apply(rows, residual))
		for j := range a {
			scale(system[j][:], gain*gain)
			system[j][j] += prior
			gradient[j] = float32(gain*gradient[j]) + float32(prior*a[j])
		}
		for j, change := range solve(system, gradient) {
			a[j] = min(max(a[j]-change, -maxAffine), maxAffine)
		}
	}
	return a, explained
}

// solve returns x with A x = b, by elimination. A is positive definite, and given by its lower triangle.
func solve(a [poseSize][poseSize]float32, b affine) (x affine) {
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

// poseUnit turns a pose into features. It is about the distance that an object's pixels would move by.
func (s Spec) poseUnit() float32 { return 2 * sqrt(float32(s.area())) }

// layoutOf returns the lowest frequencies of planes, which have these coefficients, after a warps them, and a.
func (m *Mixture) layoutOf(planes, coefficients []float32, a affine) []float32 {
	if a != (affine{}) {
		coefficients = m.dct.Apply(a.warp(planes, m.Shape[1], m.Shape[2]))
	}
	scale(a[:], m.poseUnit())
	return append(m.lowest(coefficients), a[:]...)
}

// posed is the inverse of layoutOf. It returns all coefficients.
func (m *Mixture) posed(layout []float32) []float32 {
	var a affine
	for j, v := range layout[m.Frequencies:][:poseSize] {
		a[j] = min(max(v/m.poseUnit(), -maxAffine), maxAffine)
	}
	if a == (affine{}) {
		return m.scatter(layout)
	}
	return m.dct.Apply(a.inverse().warp(m.idct.Apply(m.scatter(layout)), m.Shape[1], m.Shape[2]))
}
