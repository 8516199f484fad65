package nearest

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/nn/encoder"
)

// unitsOf groups consecutive images.
func unitsOf(d dataset.Dataset, each int) [][]int {
	return slices.Collect(slices.Chunk(encoder.All(d), each))
}

// patients draws units of similar images. A patient's contrast varies, so that few are near to most images.
func patients(t *testing.T, random *rand.Rand, units, each int, contrast, brightness float64) *dataset.Memory {
	const size = 8 * 8
	var pixels []uint8
	for range units {
		own, spread := make([]float64, size), contrast*(0.5+random.Float64())
		for i := range own {
			own[i] = brightness + spread*random.NormFloat64()
		}
		for range each {
			for _, v := range own {
				pixels = append(pixels, uint8(min(max(v+3*random.NormFloat64(), 0), 255)))
			}
		}
	}
	d, err := dataset.NewMemory(1, 8, 8, []string{"a"}, pixels, make([]uint16, units*each))
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// A model that never saw the patients reads as chance, although its share is often far from a half. At a rate of
// 1 %, more than 3 of 40 have a probability below 0.001.
func TestAModelThatNeverSawThePatientsReadsAsChance(t *testing.T) {
	for name, c := range map[string]struct {
		brightness float64 // of the held-out images
		random     bool
	}{"held out by a coin": {128, true}, "test images of another scanner": {140, false}} {
		random := rand.New(rand.NewPCG(1, 2))
		var alarms, far int
		for range 40 {
			training, heldOut := patients(t, random, 60, 3, 20, 128), patients(t, random, 20, 3, 20, c.brightness)
			sets := Sets{
				Synthetic: patients(t, random, 100, 1, 20, 128), Random: c.random,
				Training: whole(training), TrainingUnits: unitsOf(training, 3),
				HeldOut: whole(heldOut), HeldOutUnits: unitsOf(heldOut, 3),
			}
			stranger, err := Compare(t.Context(), sets)
			if err != nil {
				t.Fatal(err)
			}
			if stranger.BeyondChance() {
				alarms++
			}
			if *stranger.NearerToTraining > 0.63 { // beyond a binomial interval
				far++
			}
		}
		if alarms > 3 || far < 5 {
			t.Errorf("%s: %d of 40 read as more than chance, and %d are far above a half", name, alarms, far)
		}
	}
}
