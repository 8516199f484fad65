package mixture

import (
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/phase/phasetest"
)

// With 40 classes of two components each, noise alone lifts 56 ± 7 other shares above two deviations, and 3 ± 2 above
// the threshold. So with another seed, the limit of 15 would raise a false alarm less than once in 10,000 times.
func TestSparseSharesGainFewComponentsFromNoise(t *testing.T) {
	const classes, own, share, limit = 40, 2, 10, 15
	rows, noises := make([][]float32, classes), slices.Repeat([]float32{1}, classes)
	for class := range rows {
		rows[class] = make([]float32, maxComponents)
		phasetest.Random(class).Normals(rows[class])
		for k := range own {
			rows[class][k] += share
		}
	}
	kept := func(z float32) int {
		return len(slices.DeleteFunc(slices.Concat(rows...), func(v float32) bool { return v < z }))
	}
	if foreign := kept(significantZ(rows, noises)) - classes*own; foreign < 0 || foreign > limit || kept(2)-classes*own <= limit {
		t.Errorf("%d foreign shares are kept, and %d at two deviations", foreign, kept(2)-classes*own)
	}
	if z := significantZ([][]float32{{5, 3, 2}}, noises); z != 2 {
		t.Errorf("dense shares need %v deviations", z)
	}
}
