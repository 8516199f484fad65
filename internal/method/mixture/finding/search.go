package finding

import (
	"slices"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/phase/clipped"
)

// A Search looks for each class's finding by multiple-instance learning. A linear detector picks one place in every image,
// and then moves toward what it picked in its own class, and away from what it picked in the others.
type Search struct {
	Shape
	Detectors []float32 // [class][channel]
	Shares    []float32 // of the classes among the units
	ZScores   []float32 // [class]: of its detector's last contrast with the other classes
	Findings  []float32 // [class][value]; zero where there is none
	places    []place
}

// A place has the weights of the terms that give a bump's height there.
type place struct {
	at             [2]float32
	tokens, pixels []float32
}

// The clipping radii at which the means of AddDetections and of AddFinding begin.
const DetectionRadius, Radius = 2, 1

// placeWeight is the weight of a finding's place beside its token. Source: trials on brain MRI.
const placeWeight = 0.5

// NewSearch has blank detectors.
func NewSearch(s Shape, classes int) Search {
	const side = 10
	floats := func(n int) []float32 { return make([]float32, classes*n) }
	f := Search{Shape: s, Detectors: floats(s.Map.Channels), Shares: floats(1), ZScores: floats(1), Findings: floats(s.Len())}
	filter := func(grid [2]int) func(at [2]float32) []float32 {
		middle := bump(grid, [2]float32{})
		return func(at [2]float32) []float32 {
			return linalg.Scaled(1/max(linalg.Inner(middle, middle), 0.5), bump(grid, at))
		}
	}
	tokens, pixels := filter(s.Map.Grid), filter([2]int{s.Image.H, s.Image.W})
	for i := range side * side {
		at := [2]float32{float32(2*(i/side)+1-side) / side, float32(2*(i%side)+1-side) / side}
		f.places = append(f.places, place{at, tokens(at), pixels(at)})
	}
	return f
}

func (s Search) detector(class int) []float32 {
	return s.Detectors[class*s.Map.Channels:][:s.Map.Channels]
}

// detect returns where a class's detector responds most to a map, the token there, and its least response.
// A detector that is still zero takes the longest token, since a finding is what its component explains least.
func (s Search) detect(tokenMap []float32, class int) (best place, token []float32, least float32) {
	w := s.detector(class)
	terms, blank, responses := linalg.MatVec(tokenMap, w), linalg.Inner(w, w) == 0, make([]float32, len(s.places))
	for i, p := range s.places {
		if blank {
			responses[i] = linalg.Norm(linalg.Combine(tokenMap, p.tokens))
		} else {
			responses[i] = linalg.Inner(p.tokens, terms)
		}
	}
	best = s.places[max(slices.Index(responses, slices.Max(responses)), 0)]
	return best, linalg.Combine(tokenMap, best.tokens), slices.Min(responses)
}

// AddDetections adds a token for each class, weighted so that the sum contrasts that class with all others.
// Tokens are relative to their map, or unusual images would seem to have every finding.
func (s Search) AddDetections(dst, tokenMap []float32, own int) {
	defer clear(tokenMap)
	n := s.Map.Channels
	scale := linalg.Sqrt(float32(len(tokenMap)/n)) / linalg.Norm(tokenMap[n:])
	for class, share := range s.Shares {
		weight := -share
		if class == own {
			weight++
		}
		_, token, _ := s.detect(tokenMap, class)
		linalg.AddScaled(dst[class*n:][:n], scale*weight/max(share, 1-share), token)
	}
}

// MoveDetectors takes a mean of detections.
func (s Search) MoveDetectors(mean []float32, noise float32) {
	const inertia = 0.6
	for class := range s.Shares {
		w, contrast := s.detector(class), mean[class*s.Map.Channels:][:s.Map.Channels]
		s.ZScores[class] = linalg.Inner(w, contrast) / max(noise, 1e-12)
		linalg.WeightedSum(w, inertia, w, 1/linalg.Norm(contrast), contrast)
		linalg.Scale(w, 1/linalg.Norm(w))
	}
}

// AddFinding adds an image's token, colour, place, squared place and least response.
func (s Search) AddFinding(dst, terms []float32, class int) {
	defer clear(terms)
	pixels := s.Image.Len()
	p, token, least := s.detect(terms[pixels:], class)
	y, x := p.at[0], p.at[1]
	linalg.AddScaled(dst, 1, slices.Concat(token, linalg.Apply(terms[:pixels], p.pixels), linalg.Scaled(placeWeight, []float32{y, x, y * y, x * x}), []float32{least}))
}

// SetFindings keeps those that clearly tell their class, and whose peak is far higher than their trough is deep:
// ordinary variation has both alike.
// A detector misses some, which makes their mean fainter and their places wider than they are.
func (s Search) SetFindings(e clipped.Means) {
	// A class has a finding if its contrast is so many times its noise, and its peaks so many times its troughs. Source: trials on brain MRI.
	const minZScore, minSkew = 10, 1.5
	const gain, reach = 1.5, 1.2 // the last in standard deviations
	n := s.Len()
	for class := range s.Shares {
		mean, _ := e.Mean(class, class+1)
		if s.ZScores[class] < minZScore || linalg.Inner(s.detector(class), mean) < minSkew*linalg.Abs(mean[n]) {
			continue
		}
		places := mean[n-4 : n]
		linalg.Scale(mean[:n-4], gain)
		linalg.Scale(places, 1/placeWeight)
		linalg.Clamp(places, 1)
		for axis, centre := range places[:2] {
			places[2+axis] = reach * linalg.Sqrt(max(places[2+axis]-float32(centre*centre), 0))
		}
		copy(s.Findings[class*n:], mean[:n])
	}
}
