package joint

import (
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/pipeline/internal/phase/clipped"
	"github.com/dploda/dploda/pipeline/internal/phase/phasetest"
	"github.com/dploda/dploda/pipeline/internal/statistics/tokenmap"
)

// Class 1 has a bump of one token and of light somewhere in its upper half.
func TestASearchFindsABumpInItsClassAlone(t *testing.T) {
	s := spec{Shape: [3]int{1, 16, 16}, Map: tokenmap.Shape{Channels: 16, Grid: [2]int{8, 8}}, Classes: 2, Findings: true}
	truth, random, f := newModel(s), phasetest.Random(1), newSearch(s)
	want := truth.findings[s.findingLen():]
	copy(want[s.Map.Channels-1:], []float32{0.6, 0.3, -0.4, 0, 0.2, 0.6})
	estimate := func(k kind, radius float32, add func(dst, terms []float32, class int)) clipped.Means {
		groups, width := s.layout(k)
		e, sum := clipped.Means{Groups: groups, Width: width, Sigma: 1, Margin: margin}, make([]float32, clipped.Dim(groups, width))
		e.Totals = &clipped.Totals{Radius: radius, Rows: slices.Clone(sum)}
		random.Normals(sum)
		for i := range 600 {
			terms, vector := make([]float32, s.shape().Len()+s.Map.Len()), make([]float32, len(sum))
			random.Normals(terms)
			linalg.Scale(terms, 0.1)
			truth.addFinding(terms, i%2, random)
			e.Contribute(vector, []uint32{0}, func(int, int) {}, func(_ int, row func(int) []float32) { add(row(i%groups), terms, i%2) })
			linalg.AddScaled(sum, 1, vector)
		}
		e.Add(sum)
		return e
	}
	linalg.Fill(f.shares, 0.5)
	for range 5 {
		f.moveDetectors(estimate(detectorStage, detectionRadius, f.addDetections).Mean(0, 1))
	}
	f.setFindings(estimate(findingStage, findingRadius, f.addFinding))
	n, got := s.Map.Channels+1, f.findings[s.findingLen():]
	if cosine := linalg.Dot(got[:n], want) / linalg.Norm(got[:n]) / linalg.Norm(want[:n]); cosine < 0.95 || linalg.Abs(got[n]-want[n]) > 0.1 || got[n+3] < 2*got[n+2] {
		t.Errorf("it finds %.2f, not %.2f", got, want)
	}
	if linalg.Norm(f.findings[:n]) > 1e-6 {
		t.Errorf("the other class has the finding %.2f", f.findings[:n])
	}
}
