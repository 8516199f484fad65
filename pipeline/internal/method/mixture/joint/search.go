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
	distinct  []float32 // [class]: 1 where its detector responds clearly more to its own images
	findings  []float32 // as in a Model
	places    []place
}

// A place has the weights of the terms that give a bump's height there.
type place struct {
	at             [2]float32
	tokens, pixels []float32
}

const (
	detectionRadius, findingRadius = 1.8, 0.9
	// Side values have these weights beside a token.
	countWeight, placeWeight = 0.3, 0.5
)

func newSearch(s spec) search {
	const side = 12
	n := s.findingClasses()
	f := search{spec: s, detectors: make([]float32, n*s.Map.Channels), distinct: make([]float32, n), findings: make([]float32, n*s.findingLen())}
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

// seed starts a detector at the mean token of its class's offset.
func (s search) seed(class int, offset []float32) {
	if s.Findings {
		token := offset[s.shape().Len():][:s.Map.Channels]
		copy(s.detector(class), linalg.Scaled(0.1/linalg.Norm(token), token)) // short, so that the first step outweighs it
	}
}

// detect returns where a class's detector responds most to a map, and the token there.
func (s search) detect(tokenMap []float32, class int) (best place, token []float32) {
	responses, most := linalg.MatVec(tokenMap, s.detector(class)), float32(0)
	for i, p := range s.places {
		if response := linalg.Inner(p.tokens, responses); i == 0 || response > most {
			best, most = p, response
		}
	}
	return best, linalg.Combine(tokenMap, best.tokens)
}

// addDetections adds to [class][own or other][channel, count]. Tokens are relative to their map, or unusual images would seem to have every finding.
func (s search) addDetections(dst, terms []float32, own int) {
	defer clear(terms)
	tokenMap, n := terms[s.shape().Len():], s.Map.Channels
	scale := linalg.Sqrt(float32(len(tokenMap)/n)) / linalg.Norm(tokenMap[n:])
	for class := range s.Classes {
		row, weight := dst[2*class*(n+1):], float32(1)
		if class != own {
			row, weight = row[n+1:], 1/linalg.Sqrt(float32(s.Classes-1))
		}
		_, token := s.detect(tokenMap, class)
		linalg.AddScaled(row[:n], weight*scale, token)
		row[n] += float32(weight * countWeight)
	}
}

// moveDetectors takes a mean of detections.
func (s search) moveDetectors(mean []float32, noise float32) {
	const inertia, minRatio, deviations = 0.6, 1.3, 2
	n := s.Map.Channels
	token := func(row int) (_ []float32, deviation float32) {
		scale := countWeight / max(mean[row*(n+1)+n], noise, 1e-6)
		return linalg.Scaled(scale, mean[row*(n+1):][:n]), scale * noise
	}
	for class := range s.Classes {
		own, deviation := token(2 * class)
		other, _ := token(2*class + 1)
		w := s.detector(class)
		if s.distinct[class] = 0; linalg.Inner(own, w) > float32(minRatio*linalg.Abs(linalg.Inner(other, w)))+float32(deviations*deviation) {
			s.distinct[class] = 1
		}
		linalg.AddScaled(own, -1, other)
		linalg.WeightedSum(w, inertia, w, 1/linalg.Norm(own), own)
		linalg.Scale(w, 1/linalg.Norm(w))
	}
}

// addFinding adds an image's token, colour, place and squared place.
func (s search) addFinding(dst, terms []float32, class int) {
	defer clear(terms)
	pixels := s.shape().Len()
	p, token := s.detect(terms[pixels:], class)
	y, x := p.at[0], p.at[1]
	linalg.AddScaled(dst, 1, slices.Concat(token, linalg.Apply(terms[:pixels], p.pixels), linalg.Scaled(placeWeight, []float32{y, x, y * y, x * x})))
}

// setFindings keeps the distinct ones. A detector misses some, which makes their mean fainter and their places wider than they are.
func (s search) setFindings(e clipped.Means) {
	const gain, reach = 1.5, 1.2 // the latter in standard deviations
	for class, distinct := range s.distinct {
		mean, _ := e.Mean(class, class+1)
		bump, places := mean[:len(mean)-4], mean[len(mean)-4:]
		linalg.Scale(bump, gain*distinct)
		linalg.Scale(places, 1/placeWeight)
		linalg.Clamp(places, 1)
		for axis, centre := range places[:2] {
			places[2+axis] = reach * linalg.Sqrt(max(places[2+axis]-float32(centre*centre), 0))
		}
		copy(s.findings[class*len(mean):], mean)
	}
}
