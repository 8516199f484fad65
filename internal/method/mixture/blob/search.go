package blob

import (
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/phase/clipped"
)

// A Search learns a Model from two rounds of private means. The first counts the scores of each class's blobs, and
// gives the class a detector: a band, and a least score that the other classes seldom reach in it. The second describes
// what the detectors find.
type Search struct {
	Model
	Detectors []float32 // [class]: band·levels + the least level, which is 0 for no detector
}

// NewSearch has found nothing.
func NewSearch(s device.Shape, classes int) Search {
	return Search{NewModel(s, classes), make([]float32, classes)}
}

// Bins returns the length of a histogram of blobs by band and level.
func Bins(s device.Shape) int { return Bands(s) * levels }

// CountRadius bounds the norm of one image's histogram.
func CountRadius(s device.Shape) float32 { return linalg.Sqrt(float32(Bands(s))) }

// level returns a blob's score in half octaves. Level 0 is too faint to count.
func (b Blob) level() int {
	return min(nearest(max(b.Score, minScore)/minScore, levelStep), levels-1)
}

// Count adds an image's blobs to a histogram.
func Count(histogram []float32, blobs []Blob) {
	for band, b := range blobs {
		if b.level() > 0 {
			histogram[band*levels+b.level()]++
		}
	}
}

// SetDetectors takes each class's mean histogram, and chooses the detector that maximises
//
//	P(it fires | the class) − 2·P(it fires | the other classes).
func (s Search) SetDetectors(e clipped.Means) {
	for class := range s.Detectors {
		excess, _ := e.Mean(class, class+1)
		linalg.AddScaled(excess, -2, meanOfOthers(e, class))
		best := float32(0)
		for bin := range excess {
			if sum := linalg.Sum(excess[bin : (bin/levels+1)*levels]); sum > best && bin%levels > 0 {
				best, s.Detectors[class] = sum, float32(bin)
			}
		}
	}
}

// meanOfOthers pools all groups but one.
func meanOfOthers(e clipped.Means, group int) []float32 {
	mean := make([]float32, e.Width)
	var precision float32
	for g := range e.Groups {
		if g != group {
			values, noise := e.Mean(g, g+1)
			linalg.AddScaled(mean, 1/(noise+1e-12), values) // in proportion to its units
			precision += 1 / (noise + 1e-12)
		}
	}
	return linalg.Scaled(1/precision, mean)
}

// detect returns the blob in the band of a class's detector, and whether the detector fires.
func (s Search) detect(blobs []Blob, class int) (b Blob, fires bool) {
	band, least := int(s.Detectors[class])/levels, int(s.Detectors[class])%levels
	return blobs[band], least > 0 && blobs[band].level() >= least
}

// A description has a blob's patch, its place, and the moments of its radius and contrast. Before these stands a 1 if
// the class's detector fires, and after them a value for each other class's detector.
// These are the weights of the parts. Source: a choice that gives them about equal norms.
const patchWeight, momentWeight, othersWeight = 0.15, 1, 0.7

// DescriptionRadius is above the norm of most descriptions, so that images with and without a blob count alike.
const DescriptionRadius = 2

// DescriptionLen returns the length of a description.
func DescriptionLen(s device.Shape, classes int) int { return 1 + valuesLen(s) + classes }

// centre returns the logarithms of a typical radius and contrast of what a class's detector finds.
func (s Search) centre(class int) (radius, contrast float32) {
	band, least := int(s.Detectors[class])/levels, int(s.Detectors[class])%levels
	middle := float32(band%(scales(s.Image)-bandScales+1)) + (bandScales-1)/2.0
	return linalg.Log(radiusAt(middle)), linalg.Log(2*minScore) + float32(float32(least)*levelStep)
}

// Describe adds an image's description to dst. It calls image only if it needs the pixels.
func (s Search) Describe(dst []float32, blobs []Blob, class int, image func() []float32) {
	others := dst[1+valuesLen(s.Image):]
	for other := range others {
		if _, ok := s.detect(blobs, other); ok && other != class {
			others[other] += othersWeight
		}
	}
	b, ok := s.detect(blobs, class)
	if !ok {
		return
	}
	dst[0]++
	patch, places, moments := s.split(dst[1:])
	linalg.AddScaled(patch, patchWeight/linalg.Sqrt(float32(s.Image.C))/b.Contrast, s.cut(image(), b))
	cell := func(at float32, side int) int { return min(int((at+0.5)*grid/float32(side)), grid-1) }
	places[cell(b.Y, s.Image.H)*grid+cell(b.X, s.Image.W)]++
	radius, contrast := s.centre(class)
	radius, contrast = linalg.Log(b.Radius)-radius, linalg.Log(b.Contrast)-contrast
	linalg.AddScaled(moments, momentWeight, []float32{radius, radius * radius, contrast, contrast * contrast})
}

// cut returns the patch around a blob, less the mean of the patch's border.
func (s Search) cut(image []float32, b Blob) (patch []float32) {
	step := float32(b.Radius * (2 * reach / (side - 1.0)))
	for plane := range slices.Chunk(image, s.Image.H*s.Image.W) {
		values, border := make([]float32, side*side), float32(0)
		for i := range values {
			y, x := i/side-side/2, i%side-side/2
			values[i] = bilinear(plane, s.Image.H, s.Image.W, b.Y+float32(float32(y)*step), b.X+float32(float32(x)*step))
			if max(y, -y, x, -x) == side/2 {
				border += values[i]
			}
		}
		for i, v := range values {
			patch = append(patch, float32((v-border/(4*(side-1)))*window(i)))
		}
	}
	return patch
}

// SetModel takes each class's mean description, and keeps the blobs that tell their class.
func (s Search) SetModel(e clipped.Means) {
	// A class has a blob if its detector fires so much more often in it than in the others, at most so often in these,
	// and if the place varies by so many radii. The mixture's means show what keeps its place.
	// Source: trials with planted spots, and on the sets of tools/suite.py.
	const minExcess, maxOthers, minSpread = 0.5, 0.3, 1
	for class := range e.Groups {
		mean, noise := e.Mean(class, class+1)
		has, othersHave := mean[0], meanOfOthers(e, class)[1+valuesLen(s.Image)+class]/othersWeight
		if has-othersHave < minExcess+float32(3*noise) || othersHave > maxOthers {
			continue
		}
		values := linalg.Scaled(1/has, mean[1:1+valuesLen(s.Image)])
		patch, places, moments := s.split(values)
		for i := range patch {
			patch[i] *= linalg.Sqrt(float32(s.Image.C)) / patchWeight * window(i%(side*side))
		}
		radius, contrast := s.centre(class)
		for i, centre := range []float32{radius, contrast} {
			first, second := moments[2*i]/momentWeight, moments[2*i+1]/momentWeight
			moments[2*i], moments[2*i+1] = centre+first, linalg.Sqrt(max(second-float32(first*first), 0))
		}
		if denoisePlaces(places, noise/has); s.spread(places) >= minSpread*linalg.Exp(moments[0]) {
			copy(s.of(class), values)
		}
	}
}

// denoisePlaces clears the cells that are within the noise, alone or with their neighbours, and scales the others to a
// sum of 1.
func denoisePlaces(places []float32, noise float32) {
	noised := slices.Clone(places)
	for i, p := range noised {
		var around float32
		for y := max(i/grid-1, 0); y < min(i/grid+2, grid); y++ {
			around += linalg.Sum(noised[y*grid:][max(i%grid-1, 0):min(i%grid+2, grid)])
		}
		if p < 2*noise || around < 2*3*noise { // two deviations of one cell, and of the sum of nine
			places[i] = 0
		}
	}
	linalg.Scale(places, 1/max(linalg.Sum(places), 1e-12))
}

// spread returns the root of the places' variance, in pixels.
func (s Search) spread(places []float32) float32 {
	var y, x, squares float32
	for i, p := range places {
		row, column := float32(i/grid*s.Image.H)/grid, float32(i%grid*s.Image.W)/grid
		y, x = y+float32(p*row), x+float32(p*column)
		squares += float32(p * (float32(row*row) + float32(column*column)))
	}
	return linalg.Sqrt(max(squares-float32(y*y)-float32(x*x), 0))
}
