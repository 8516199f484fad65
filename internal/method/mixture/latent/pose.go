package latent

import (
	"slices"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/method/mixture/pose"
)

// A Gaussian over pixels cannot move an outline: it draws several faint ones. So each image is
// first registered to its class's template, a thumbnail of the released mean. Its pose, the affine
// map that does so, is among the features, and its layout is taken after it.

// Poses are kept if they explain this share of the images' differences from their templates. They
// explain 0.5 of digits, 0.3 to 0.4 of cells and clothes, where they do not pay, and 0.04 of scenes.
const minExplained = 0.45

func (m *Mixture) template(class int) []float32 {
	return m.templates[class*pose.ThumbnailArea:][:pose.ThumbnailArea]
}

// findTemplates computes each class's template from its mean.
func (m *Mixture) findTemplates() {
	for class := range m.Classes {
		brightness := m.idct.Apply(m.scatter(m.mean(class * m.Components))[:m.area()])
		copy(m.template(class), pose.Centred(m.thumbnail.Apply(brightness)))
	}
}

// chooseRegistration decides by the first sum of classStage, and beyond its noise, whether images get
// poses, rotations or neither.
func (m *Mixture) chooseRegistration(sum []float32) {
	var explained float32
	for k := 0; k < m.total(); k += m.Components {
		explained += sum[k*m.residualBlock()+m.features()+2]
	}
	noise, whole := float32(m.sigma*linalg.Sqrt(float32(m.Classes))), explainedWeight*m.totalCount()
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
		clear(m.mean(k)[m.Frequencies:][:pose.Size])
	}
	clear(m.basis[m.Frequencies*m.Directions:][:pose.Size*m.Directions])
}

func (m *Mixture) register(planes []float32, class int) (a pose.Affine, explained float32) {
	return pose.NewTemplate(m.template(class)).Register(m.thumbnail.Apply(planes[:m.area()]))
}

// poseUnit turns a pose into features. It is about the distance that an object's pixels would move by.
func (s Spec) poseUnit() float32 { return 2 * linalg.Sqrt(float32(s.area())) }

// layoutOf returns the lowest frequencies of the planes after the warp a, and a itself, as features. coefficients are
// the DCT of the planes before the warp.
func (m *Mixture) layoutOf(planes, coefficients []float32, a pose.Affine) []float32 {
	if a != (pose.Affine{}) {
		coefficients = m.dct.Apply(warped(a, planes, m.Shape[1], m.Shape[2]))
	}
	linalg.Scale(a[:], m.poseUnit())
	return append(m.lowest(coefficients), a[:]...)
}

// posed is the inverse of layoutOf. It returns all coefficients.
func (m *Mixture) posed(layout []float32) []float32 {
	var a pose.Affine
	for j, v := range layout[m.Frequencies:][:pose.Size] {
		a[j] = min(max(v/m.poseUnit(), -pose.Limit), pose.Limit)
	}
	if a == (pose.Affine{}) {
		return m.scatter(layout)
	}
	return m.dct.Apply(warped(a.Inverse(), m.idct.Apply(m.scatter(layout)), m.Shape[1], m.Shape[2]))
}

func warped(a pose.Affine, planes []float32, h, w int) []float32 {
	dst := make([]float32, len(planes))
	a.WarpTo(dst, planes, h, w)
	return dst
}
