package sampling

import (
	"slices"

	"github.com/dploda/dploda/pipeline/results"
)

// An image depends on its index and its class. So when a sampling with counts changes its size, the
// classes keep their order, and the new images follow as a segment of their own.

// segmentsOf is empty where the classes take equal turns.
func segmentsOf(s *results.Sampled) []results.Segment {
	if s.Segments == nil && s.Counts != nil {
		return []results.Segment{{Counts: s.Counts, Images: s.Sample.Images}}
	}
	return slices.Clone(s.Segments)
}

func validSegments(s *results.Sampled) bool {
	images := 0
	for _, segment := range segmentsOf(s) {
		whole := s.Sample
		whole.Images = 0
		for _, n := range segment.Counts {
			whole.Images += n
		}
		if whole.Validate() != nil || len(segment.Counts) != len(s.Classes) || slices.Min(segment.Counts) < 0 ||
			slices.Max(segment.Counts) > whole.Images || segment.Images < 1 || segment.Images > whole.Images {
			return false
		}
		images += segment.Images
	}
	return s.Counts == nil || images == s.Sample.Images
}

// classOrder lists the class of each image of a sampling with counts.
func classOrder(s *results.Sampled) (classes []int) {
	for _, segment := range segmentsOf(s) {
		classes = append(classes, interleave(segment.Counts)[:segment.Images]...)
	}
	return classes
}

// turnOf lists the classes that the images have in turn, unless they are Proportional.
func turnOf(s *results.Sampled) (turn []int) {
	if s.Counts != nil {
		return classOrder(s)
	}
	for _, name := range s.Turn {
		turn = append(turn, slices.Index(s.Classes, name))
	}
	return turn
}

// roundingSlack is by how much a class's proportional count can fall when the total rises.
const roundingSlack = 2

// extendCounts appends to known's images those that s has more. It reports false if a class would lose some.
func extendCounts(s, known *results.Sampled, proportional bool) bool {
	if s.Counts == nil || len(s.Counts) != len(known.Counts) {
		return false
	}
	lacking := make([]float32, len(s.Counts))
	for class, has := range known.Counts {
		if lacking[class] = float32(s.Counts[class] - has); lacking[class] < 0 && !proportional || lacking[class] < -roundingSlack {
			return false
		}
	}
	s.Counts = slices.Clone(known.Counts)
	if more := s.Sample.Images - known.Sample.Images; more > 0 {
		added := apportion(lacking, more)
		for class, n := range added {
			s.Counts[class] += n
		}
		s.Segments = append(segmentsOf(known), results.Segment{Counts: added, Images: more})
	}
	return true
}

// truncate cuts a sampling to its first n images.
func truncate(s *results.Sampled, n int) {
	segments := segmentsOf(s)
	s.Sample.Images, s.Kept, s.Segments = n, min(s.Kept, n), nil
	if s.Counts == nil {
		return
	}
	for _, segment := range segments {
		if segment.Images = min(segment.Images, n); n > 0 {
			s.Segments, n = append(s.Segments, segment), n-segment.Images
		}
	}
	s.Counts = make([]int, len(s.Classes))
	for _, class := range classOrder(s) {
		s.Counts[class]++
	}
}
