package guide

import (
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/numeric/resample"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/fmath"
)

const (
	side       = 32 // to which every image is scaled
	area       = side * side
	directions = 8 // of edges

	// The features are four blocks, which begin here.
	edgesAt    = 16*16 + 2*8*8 // after the layout: luma and chroma, with local light and contrast taken out
	meansAt    = edgesAt + directions*8*8
	peaksAt    = meansAt + scales*filters
	dimensions = peaksAt + scales*filters
)

var blocks = [][2]int{{0, edgesAt}, {edgesAt, meansAt}, {meansAt, peaksAt}, {peaksAt, dimensions}}

// spatialBlocks say where things are.
var spatialBlocks = blocks[:2]

// colourSpaces give luma and two opponent colours, by the number of an image's channels.
var colourSpaces = map[int][3][]float32{
	1: {{1}, {0}, {0}},
	3: {{1.0 / 3, 1.0 / 3, 1.0 / 3}, {1, 0, -1}, {0.5, -1, 0.5}},
}

// An extractor computes fixed features of images from -1 to 1. Goroutines may share it.
type extractor struct {
	shape                                       device.Shape
	resize, resizeAdjoint                       *resample.Scaler
	thumbnail, light, chroma, cells, neighbours pool
	halve                                       [scales]pool
	banks                                       [scales]*bank
	slopes                                      [directions][2]float32 // of a direction, along both diagonals
}

func newExtractor(shape device.Shape, weights []float32) *extractor {
	e := &extractor{
		shape: shape, resize: resample.New(shape, side, side),
		thumbnail: newPool(side, 16, 0.8), light: newPool(16, 16, 2.5), chroma: newPool(16, 8, 0.8),
		cells: newPool(side-1, 8, 1.6), neighbours: newPool(8, 8, 1),
	}
	e.resizeAdjoint = e.resize.Adjoint()
	for s := range scales {
		e.halve[s] = newPool(side>>s, side>>s/2, 0.2) // reaches two pixels: their plain mean
		e.banks[s] = newBank(side>>s, weights[s*filters*taps:][:filters*taps])
	}
	for k := range directions {
		sin, cos := fmath.SinCos(2 * math.Pi * float64(k) / directions)
		e.slopes[k] = [2]float32{float32(cos+sin) / 2, float32(cos-sin) / 2}
	}
	return e
}

// planes are an image's luma and chroma, at the features' side.
func (e *extractor) planes(image []float32) []float32 {
	if e.shape.H != side || e.shape.W != side {
		resized := make([]float32, e.shape.C*area)
		resample.Scale(e.resize, resized, image)
		image = resized
	}
	planes := make([]float32, 3*area)
	for p, weights := range colourSpaces[e.shape.C] {
		kernel.AddRows(planes[p*area:][:area], weights, image)
	}
	return planes
}

// imageGradient is the adjoint of planes.
func (e *extractor) imageGradient(dPlanes []float32) []float32 {
	dResized := make([]float32, e.shape.C*area)
	for p, weights := range colourSpaces[e.shape.C] {
		for c, w := range weights {
			kernel.AddScaled(dResized[c*area:][:area], w, dPlanes[p*area:][:area])
		}
	}
	if e.shape.H == side && e.shape.W == side {
		return dResized
	}
	dImage := make([]float32, e.shape.Len())
	resample.Scale(e.resizeAdjoint, dImage, dResized)
	return dImage
}

// activations are an image's features, with what their gradient needs.
type activations struct {
	features      []float32
	layout, edges contrastNorm
	rectified     []float32 // the luma's slopes in each direction
	textures      [scales]*texture
}

// corners is the number of places between four pixels, where slopes are taken.
const corners = (side - 1) * (side - 1)

func (e *extractor) forward(planes []float32) *activations {
	a := &activations{features: make([]float32, dimensions), rectified: make([]float32, directions*corners)}
	a.layout = normalizeContrast(highPass(e.thumbnail.Apply(planes), e.light.Separable), e.light, 0.03)
	luma := e.light.area
	kernel.AddScaled(a.features[:luma], 1.0/16, a.layout.out[:luma])
	kernel.AddScaled(a.features[luma:edgesAt], 1.0/8, e.chroma.Apply(a.layout.out[luma:]))

	for i := range corners {
		p := planes[i+i/(side-1):]
		falling, rising := p[side+1]-p[0], p[1]-p[side]
		for k, s := range &e.slopes {
			a.rectified[k*corners+i] = max(float32(s[0]*falling)+float32(s[1]*rising), 0)
		}
	}
	a.edges = normalizeContrast(e.cells.Apply(a.rectified), e.neighbours, 0.02)
	kernel.AddScaled(a.features[edgesAt:meansAt], 1.0/8, a.edges.out)

	for s, b := range e.banks {
		a.textures[s], planes = b.forward(planes), e.halve[s].Apply(planes)
		copy(a.features[meansAt+s*filters:], a.textures[s].mean[:])
		copy(a.features[peaksAt+s*filters:], a.textures[s].peak[:])
	}
	return a
}

// backward returns the planes' gradient for that of the features. It uses the activations up.
func (e *extractor) backward(a *activations, d []float32) []float32 {
	dPlanes := make([]float32, 3*e.halve[scales-1].area)
	for s, b := range slices.Backward(e.banks[:]) {
		dPlanes = e.halve[s].adjoint.Apply(dPlanes)
		b.backward(dPlanes, a.textures[s], d[meansAt+s*filters:], d[peaksAt+s*filters:])
	}

	dRectified := e.cells.adjoint.Apply(a.edges.backward(scaled(1.0/8, d[edgesAt:meansAt])))
	for i := range corners {
		var falling, rising float32
		for k, s := range &e.slopes {
			if at := k*corners + i; a.rectified[at] > 0 {
				falling, rising = falling+float32(s[0]*dRectified[at]), rising+float32(s[1]*dRectified[at])
			}
		}
		p := dPlanes[i+i/(side-1):]
		p[side+1], p[0], p[1], p[side] = p[side+1]+falling, p[0]-falling, p[1]+rising, p[side]-rising
	}

	luma := e.light.area
	dLayout := slices.Concat(scaled(1.0/16, d[:luma]), e.chroma.adjoint.Apply(scaled(1.0/8, d[luma:edgesAt])))
	kernel.AddScaled(dPlanes, 1, e.thumbnail.adjoint.Apply(highPass(a.layout.backward(dLayout), e.light.adjoint)))
	return dPlanes
}

// features are those of an image's bytes.
func (e *extractor) features(pixels []uint8) []float32 {
	image := make([]float32, len(pixels))
	diffusion.Levels(image, pixels)
	return e.forward(e.planes(image)).features
}
