package latent

import (
	"bytes"
	"math"
	"testing"

	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// After any round the samples have their class's brightness. Once the mixture calls itself usable,
// they also vary in it and have their class's texture. Unfinished, they would be one flat grey.
func TestAShortFitKeepsWhatWasReleased(t *testing.T) {
	testtier.Need(t, "takes some seconds")
	t.Parallel()
	const n, drawn = 1000, 200
	for _, components := range []int{1, 2} {
		s := Choose(shape, 2, components, n, 1)
		whole := New(s, 1)
		for round := range Rounds {
			sum := normals(random.Stream(uint64(round), 0, draws.Noise), s.Dim())
			for i := range n {
				whole.Contribute(clip.NewVector(sum), image(i), i%2)
			}
			m := New(s, 1)
			if whole.Update(round, sum) != nil || m.SetState(whole.State()) != nil {
				t.Fatal("the fit failed")
			}
			usable := m.Finish()
			levels, texture := make([]float32, drawn), 0.0
			for i := range levels {
				level, _ := meanAndDeviation(m.Sample(0, random.Stream(uint64(i), 0, draws.Mixture)).Values)
				_, deviation := meanAndDeviation(m.Sample(1, random.Stream(uint64(i), 1, draws.Mixture)).Values[:s.area()])
				levels[i], texture = float32(level), texture+deviation/drawn
			}
			level, spread := meanAndDeviation(levels)
			minSpread := 0.52 / 3 // the covariance is shared with class 1, whose brightness does not vary
			if m.stage(round) == momentStage {
				minSpread = 0.52 * 0.75
			}
			if usable != (round >= 3) || math.Abs(level-0.3) > 0.2 || usable && (spread < minSpread || spread > 0.52*1.5 || math.Abs(texture-0.3) > 0.06) {
				t.Errorf("%d components, %d rounds, usable %v: brightness %.2f ± %.2f and texture %.2f; the images have 0.3 ± 0.52 and 0.3", components, round+1, usable, level, spread, texture)
			}
			if round == Rounds-1 && !bytes.Equal(m.State(), whole.State()) {
				t.Error("Finish changes a complete fit")
			}
		}
		if New(s, 1).Finish() {
			t.Error("a mixture without any sum is usable")
		}
	}
}
