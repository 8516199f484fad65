package finding

import (
	"slices"
	"testing"

	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/phase/clipped"
	"github.com/dploda/dploda/internal/phase/phasetest"
	"github.com/dploda/dploda/internal/phase/statistics/tokenmap"
)

// Class 1 has a bump of one token and of light somewhere in its upper half.
func TestASearchFindsABumpInItsClassAlone(t *testing.T) {
	s := Shape{device.Shape{C: 1, H: 16, W: 16}, tokenmap.Shape{Channels: 16, Grid: [2]int{8, 8}}}
	truth, random, f := make([]float32, 2*s.Len()), phasetest.Random(1), NewSearch(s, 2)
	want := truth[s.Len():]
	copy(want[s.Map.Channels-1:], []float32{0.6, 0.3, -0.4, 0, 0.2, 0.6})
	estimate := func(groups, width int, radius float32, add func(dst, terms []float32, class int)) clipped.Means {
		e, sum := clipped.Means{Groups: groups, Width: width, Sigma: 1, Margin: 0.9}, make([]float32, clipped.Dim(groups, width))
		e.Totals = &clipped.Totals{Radius: radius, Rows: slices.Clone(sum)}
		random.Normals(sum)
		for i := range 600 {
			terms, vector := make([]float32, s.Image.Len()+s.Map.Len()), make([]float32, len(sum))
			random.Normals(terms)
			linalg.Scale(terms, 0.1)
			s.Add(terms, truth, i%2, random)
			e.Contribute(clip.NewVector(vector), []uint32{0}, func(_ int, row func(int) []float32) { add(row(i%groups), terms, i%2) })
			linalg.AddScaled(sum, 1, vector)
		}
		e.Add(sum)
		return e
	}
	linalg.Fill(f.Shares, 0.5)
	detections := func(dst, terms []float32, class int) { f.AddDetections(dst, terms[s.Image.Len():], class) }
	for range 5 {
		f.MoveDetectors(estimate(1, len(f.Detectors), DetectionRadius, detections).Mean(0, 1))
	}
	f.SetFindings(estimate(2, s.Len()+1, Radius, f.AddFinding))
	n, got := s.Map.Channels+1, f.Findings[s.Len():]
	if cosine := linalg.Dot(got[:n], want) / linalg.Norm(got[:n]) / linalg.Norm(want[:n]); cosine < 0.95 || linalg.Abs(got[n]-want[n]) > 0.1 || got[n+3] < 2*got[n+2] {
		t.Errorf("it finds %.2f, not %.2f", got, want)
	}
	if linalg.Norm(f.Findings[:n]) > 1e-6 {
		t.Errorf("the other class has the finding %.2f", f.Findings[:n])
	}
}
