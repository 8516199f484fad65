package statistics

import (
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/warp"
	"github.com/dploda/dploda/internal/device/texture"
	"github.com/dploda/dploda/internal/nn/draws"
)

// A Variation changes images as those of one collection differ: in zoom, shear and place, in the contrast of each band
// of frequencies, in light, in colour, and by a spot such as a lesion or a defect. Goroutines may share it.
type Variation struct {
	shape device.Shape
	blurs []texture.Blur // which divide the bands
}

// NewVariation is for images of a shape.
func NewVariation(s device.Shape) *Variation {
	v, size := &Variation{shape: s}, [2]int{s.H, s.W}
	for sigma := 0.7; sigma < float64(max(s.H, s.W))/8; sigma *= 3.5 {
		v.blurs = append(v.blurs, texture.NewBlur(size, size, sigma))
	}
	return v
}

// Of returns a random variation of an image from -1 to 1.
func (v *Variation) Of(image []float32, random *draws.Stream) []float32 {
	normal := func(deviation float32) float32 { return float32(deviation * float32(random.Normal())) }
	factor := func(deviation float32) float32 { return linalg.Exp(normal(deviation)) }
	x, area := v.warped(image, factor(0.25), normal), v.shape.H*v.shape.W
	means := make([]float32, len(x))
	for c := range v.shape.C {
		linalg.Fill(means[c*area:][:area], linalg.Sum(x[c*area:][:area])/float32(area))
	}
	linalg.AddScaled(x, -1, means)

	detail, finer, contrast := make([]float32, len(x)), x, factor(0.3)
	for _, blur := range v.blurs {
		coarser, gain := make([]float32, len(x)), contrast*factor(0.3)
		blur.Apply(coarser, x)
		linalg.AddScaled(detail, gain, finer)
		linalg.AddScaled(detail, -gain, coarser)
		finer = coarser
	}
	linalg.AddScaled(detail, contrast*factor(0.3), finer)

	luma := linalg.Combine(detail, slices.Repeat([]float32{1 / float32(v.shape.C)}, v.shape.C))
	saturation, light := factor(0.5), normal(0.1)
	for c := range v.shape.C {
		plane := detail[c*area:][:area]
		linalg.WeightedSum(plane, saturation, plane, 1-saturation, luma)
		linalg.Fill(means[c*area:][:area], means[c*area]+light+normal(0.03))
	}
	linalg.AddScaled(detail, 1, means)
	if random.Intn(2) == 0 {
		v.addSpot(detail, random)
	}
	linalg.Clamp(detail, 1)
	return detail
}

func (v *Variation) addSpot(image []float32, random *draws.Stream) {
	h, w := v.shape.H, v.shape.W
	y, x := float32(random.Uniform(0.15, 0.85)*float64(h)), float32(random.Uniform(0.15, 0.85)*float64(w))
	width, spot := float32(random.Uniform(0.02, 0.08))*float32(max(h, w)), make([]float32, h*w)
	const far = 40 // the squared distance, in widths, from which the spot is flat
	linalg.Fill(spot, linalg.Exp(-far/2))
	for i := range spot {
		dy, dx := (float32(i/w)-y)/width, (float32(i%w)-x)/width
		if square := float32(dy*dy) + float32(dx*dx); square < far {
			spot[i] = linalg.Exp(-square / 2)
		}
	}
	light := float32(0.5 * random.Normal())
	for plane := range slices.Chunk(image, len(spot)) {
		linalg.AddScaled(plane, light+float32(0.3*random.Normal()), spot)
	}
}

// warped mirrors the image at its borders, since repeated pixels would be streaks that no texture has.
func (v *Variation) warped(image []float32, zoom float32, normal func(float32) float32) []float32 {
	h, w := float32(v.shape.H), float32(v.shape.W)
	across, down := [3]float32{zoom + normal(0.15), normal(0.15), normal(0.04)}, [3]float32{normal(0.15), zoom + normal(0.15), normal(0.04)}
	source := func(m [3]float32, x, y, side float32) float32 {
		at := linalg.Abs(float32(m[0]*x) + float32(m[1]*y) + m[2] + 0.5)
		return float32((1-linalg.Abs(1-min(at, 2)))*side) - 0.5
	}
	warped := make([]float32, len(image))
	warp.Bicubic(warped, image, v.shape.H, v.shape.W, func(row int, xs, ys []float32) {
		for column := range xs {
			x, y := (float32(column)+0.5)/w-0.5, (float32(row)+0.5)/h-0.5
			xs[column], ys[column] = source(across, x, y, w), source(down, x, y, h)
		}
	})
	return warped
}
