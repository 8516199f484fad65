// Package layout takes light, contrast and pose out of a thumbnail, since a Gaussian over pixels would blur them.
// Stored mixtures depend on its bits.
package layout

import (
	"cmp"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/dct"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/method/mixture/pose"
)

// An image's features are the mean of each plane, the logarithm of its contrast, its pose, and then its
// lowest DCT coefficients once these three are taken out. Planes are luma and, of colour images, two chromas.

// Features are weighted to vary about alike, so that the noise drowns none of them. The file holds the weights.
// Source: trials on the sets of tools/suite.py.
const (
	lightWeight, contrastWeight, poseWeight = 0.35, 0.15, 0.5
	chromaWeight                            = 2
	frequencyOffset                         = 0.1 // a coefficient's weight is its frequency plus this, where Nyquist's is 1
	chromaRank                              = 2.5 // a chroma's frequencies are ranked as if they were so many times as high
	minContrast                             = 0.02
)

// A Transform maps images to features and back. Goroutines may share it.
type Transform struct {
	device.Shape
	dct, idct, thumbnail *dct.Separable
	highPass             []float32
	Order                []int     // the coefficients that are features
	Weights              []float32 // of all features
}

// Leading is the number of features before the coefficients.
func Leading(channels int) int { return channels + 1 + pose.Size }

// All is the number of features that lose nothing.
func All(s device.Shape) int { return Leading(s.C) + s.Len() - s.C }

// Frequency returns the frequency of term i of a plane's DCT, where the Nyquist frequency is 1.
func Frequency(i, rows, columns int) float32 {
	u, v := float32(i/columns%rows)/float32(rows), float32(i%columns)/float32(columns)
	return linalg.Sqrt(float32(u*u) + float32(v*v))
}

// New keeps so many features, from Leading to All.
func New(s device.Shape, features int) *Transform {
	t := &Transform{Shape: s, thumbnail: pose.NewThumbnail(s.H, s.W)}
	t.dct, t.idct = dct.Planes(s.H, s.W)
	rank, weights := make([]float32, s.Len()), make([]float32, s.Len())
	for i := range rank {
		rank[i] = Frequency(i, s.H, s.W)
		weights[i] = (rank[i] + frequencyOffset) / linalg.Sqrt(float32(t.area()))
		if i >= t.area() {
			rank[i], weights[i] = chromaRank*rank[i], chromaWeight*weights[i]
		}
		if rank[i] > 0 {
			t.Order = append(t.Order, i)
		}
	}
	t.highPass = weights[:t.area()]
	slices.SortStableFunc(t.Order, func(a, b int) int { return cmp.Compare(rank[a], rank[b]) })
	t.Order = t.Order[:features-Leading(s.C)]
	light := []float32{lightWeight, chromaWeight * lightWeight, chromaWeight * lightWeight}
	t.Weights = slices.Concat(light[:s.C], []float32{contrastWeight}, slices.Repeat([]float32{poseWeight}, pose.Size))
	for _, i := range t.Order {
		t.Weights = append(t.Weights, weights[i])
	}
	return t
}

func (t *Transform) area() int { return t.H * t.W }

// Measure returns the features of an image from -1 to 1, which is registered to a template unless that is blank.
func (t *Transform) Measure(image []float32, template *pose.Template) []float32 {
	planes := dct.MixChannels(image, t.C, func(i, j int) float32 { return dct.Basis(i, j, t.C) / linalg.Sqrt(float32(t.C)) })
	var a pose.Affine
	if !template.Blank() {
		a, _ = template.Register(t.outlines(t.dct.Apply(planes[:t.area()])))
	}
	if a != (pose.Affine{}) {
		planes = t.warp(a, planes)
	}
	coefficients, features := t.dct.InPlace(planes), make([]float32, 0, len(t.Weights))
	for plane := range slices.Chunk(coefficients, t.area()) {
		features, plane[0] = append(features, plane[0]/linalg.Sqrt(float32(t.area()))), 0
	}
	contrast := linalg.Sqrt(linalg.Inner(coefficients, coefficients)/float32(t.area()) + minContrast*minContrast)
	features = append(append(features, linalg.Log(contrast)), a[:]...)
	for _, i := range t.Order {
		features = append(features, coefficients[i]/contrast)
	}
	linalg.Multiply(features, features, t.Weights)
	return features
}

// warp works in place, and fills what lies beyond each side with that side's median. Repeating its pixels would smear an object that touches it.
func (t *Transform) warp(a pose.Affine, planes []float32) []float32 {
	side := make([]float32, max(t.H, t.W))
	median := func(plane []float32, n, step int) float32 {
		for i := range n {
			side[i] = plane[i*step]
		}
		return linalg.Select(side[:n], (n-1)/2)
	}
	h, w := t.H+2, t.W+2
	framed := make([]float32, 0, t.C*h*w)
	for plane := range slices.Chunk(planes, t.area()) {
		left, right := median(plane, t.H, t.W), median(plane[t.W-1:], t.H, t.W)
		framed = append(framed, slices.Repeat([]float32{median(plane, t.W, 1)}, w)...)
		for row := range slices.Chunk(plane, t.W) {
			framed = append(append(append(framed, left), row...), right)
		}
		framed = append(framed, slices.Repeat([]float32{median(plane[t.area()-t.W:], t.W, 1)}, w)...)
	}
	a.WarpTo(framed, framed, h, w)
	for i := range t.C * t.H {
		copy(planes[i*t.W:][:t.W], framed[(i/t.H*h+i%t.H+1)*w+1:])
	}
	return planes
}

// outlines is a thumbnail of the luma without its lowest frequencies, whose shadows would mislead registration.
func (t *Transform) outlines(coefficients []float32) []float32 {
	luma := make([]float32, t.area())
	linalg.Multiply(luma, coefficients[:len(luma)], t.highPass)
	return t.thumbnail.Apply(t.idct.InPlace(luma))
}

// coefficients returns the DCT coefficients that features stand for, before their pose is applied.
func (t *Transform) coefficients(features []float32) (_ []float32, contrast float32) {
	coefficients, first := make([]float32, t.Len()), Leading(t.C)
	contrast = linalg.Exp(min(features[t.C]/t.Weights[t.C], 0))
	for c := range t.C {
		coefficients[c*t.area()] = features[c] / t.Weights[c] * linalg.Sqrt(float32(t.area()))
	}
	for j, i := range t.Order {
		coefficients[i] = contrast * features[first+j] / t.Weights[first+j]
	}
	return coefficients, contrast
}

// Template is what pose.NewTemplate takes, to register images to one with these features.
func (t *Transform) Template(features []float32) []float32 {
	coefficients, _ := t.coefficients(features)
	return pose.Centred(t.outlines(coefficients))
}

// Image is the inverse of Measure.
func (t *Transform) Image(features []float32) (image []float32, contrast float32) {
	var a pose.Affine
	for j := range a {
		a[j] = min(max(features[t.C+1+j]/t.Weights[t.C+1+j], -pose.Limit), pose.Limit)
	}
	coefficients, contrast := t.coefficients(features)
	image = dct.MixChannels(t.warp(a.Inverse(), t.idct.InPlace(coefficients)), t.C, func(i, j int) float32 { return dct.Basis(j, i, t.C) * linalg.Sqrt(float32(t.C)) })
	linalg.Clamp(image, 1)
	return image, contrast
}
