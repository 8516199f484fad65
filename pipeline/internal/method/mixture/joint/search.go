package joint

import (
	"slices"

	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/pipeline/internal/phase/clipped"
)

// A search looks for each class's finding by multiple-instance learning. A linear detector picks one place in every image,
// and then moves toward what it picked in its own class, and away from what it picked in the others.
type search struct {
	spec
	detectors []float32 // [class][channel]
	shares    []float32 // of the classes among the units
	zScores   []float32 // [class]: of its detector's last contrast with the other classes
	findings  []float32 // as in a Model
	places    []place
}

// A place has the weights of the terms that give a bump's height there.
type place struct {
	at             [2]float32
	tokens, pixels []float32
}

const (
	detectionRadius, findingRadius = 2, 1
	placeWeight                    = 0.5 // beside a token
)

func newSearch(s spec) search {
	const side = 10
	n := s.findingClasses()
	f := search{spec: s, detectors: make([]float32, n*s.Map.Channels), shares: make([]float32, n), zScores: make([]float32, n), findings: make([]float32, n*s.findingLen())}
	if !s.Findings {
		return f
	}
	filter := func(grid [2]int) func(at [2]float32) []float32 {
		middle := bump(grid, [2]float32{})
		return func(at [2]float32) []float32 {
			return linalg.Scaled(1/max(linalg.Inner(middle, middle), 0.5), bump(grid, at))
		}
	}
	tokens, pixels := filter(s.Map.Grid), filter([2]int(s.Shape[1:]))
	for i := range side * side {
		at := [2]float32{float32(2*(i/side)+1-side) / side, float32(2*(i%side)+1-side) / side}
		f.places = append(f.places, place{at, tokens(at), pixels(at)})
	}
	return f
}

func (s search) detector(class int) []float32 {
	return s.detectors[class*s.Map.Channels:][:s.Map.Channels]
}

// detect returns where a class's detector responds most to a map, the token there, and its least response.
// A detector that is still zero takes the longest token, since a finding is what its component explains least.
func (s search) detect(tokenMap []float32, class int) (best place, token []float32, least float32) {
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

// addDetections adds a token for each class, weighted so that the sum contrasts that class with all others.
// Tokens are relative to their map, or unusual images would seem to have every finding.
func (s search) addDetections(dst, terms []float32, own int) {
	defer clear(terms)
	tokenMap, n := terms[s.shape().Len():], s.Map.Channels
	scale := linalg.Sqrt(float32(len(tokenMap)/n)) / linalg.Norm(tokenMap[n:])
	for class, share := range s.shares {
		weight := -share
		if class == own {
			weight++
		}
		_, token, _ := s.detect(tokenMap, class)
		linalg.AddScaled(dst[class*n:][:n], scale*weight/max(share, 1-share), token)
	}
}

// moveDetectors takes a mean of detections.
func (s search) moveDetectors(mean []float32, noise float32) {
	const inertia = 0.6
	for class := range s.Classes {
		w, contrast := s.detector(class), mean[class*s.Map.Channels:][:s.Map.Channels]
		s.zScores[class] = linalg.Inner(w, contrast) / max(noise, 1e-12)
		linalg.WeightedSum(w, inertia, w, 1/linalg.Norm(contrast), contrast)
		linalg.Scale(w, 1/linalg.Norm(w))
	}
}

// addFinding adds an image's token, colour, place, squared place and least response.
func (s search) addFinding(dst, terms []float32, class int) {
	defer clear(terms)
	pixels := s.shape().Len()
	p, token, least := s.detect(terms[pixels:], class)
	y, x := p.at[0], p.at[1]
	linalg.AddScaled(dst, 1, slices.Concat(token, linalg.Apply(terms[:pixels], p.pixels), linalg.Scaled(placeWeight, []float32{y, x, y * y, x * x}), []float32{least}))
}

// setFindings keeps those that clearly tell their class, and whose peak is far higher than their trough is deep:
// ordinary variation has both alike.
// A detector misses some, which makes their mean fainter and their places wider than they are.
func (s search) setFindings(e clipped.Means) {
	const minZScore, minSkew, gain, reach = 10, 1.5, 1.5, 1.2 // the last in standard deviations
	n := s.findingLen()
	for class := range s.Classes {
		mean, _ := e.Mean(class, class+1)
		if s.zScores[class] < minZScore || linalg.Inner(s.detector(class), mean) < minSkew*linalg.Abs(mean[n]) {
			continue
		}
		places := mean[n-4 : n]
		linalg.Scale(mean[:n-4], gain)
		linalg.Scale(places, 1/placeWeight)
		linalg.Clamp(places, 1)
		for axis, centre := range places[:2] {
			places[2+axis] = reach * linalg.Sqrt(max(places[2+axis]-float32(centre*centre), 0))
		}
		copy(s.findings[class*n:], mean[:n])
	}
}
