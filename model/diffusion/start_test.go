package diffusion

import (
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device"
)

func TestTimesOfAStartFallToLittleNoise(t *testing.T) {
	for _, schedule := range []Schedule{Cosine, Linear} {
		tables, err := NewTables(schedule, 1000)
		if err != nil {
			t.Fatal(err)
		}
		noise := func(i int) float32 { return tables.Noise[i] / tables.Signal[i] }
		for _, steps := range []int{1, 2, 4, 50} {
			for from := steps - 1; from < 1000; from += 37 {
				times := timesFrom(tables, from, steps, 0)
				if len(times) != steps || times[0] != from || times[steps-1] < 0 {
					t.Fatalf("%s, %d steps from %d: %v", schedule, steps, from, times)
				}
				for i := 1; i < steps; i++ {
					if times[i] >= times[i-1] {
						t.Fatalf("%s, %d steps from %d do not fall: %v", schedule, steps, from, times)
					}
				}
				if last := times[steps-1]; steps > 1 && noise(last) > visibleNoise+0.003 {
					t.Errorf("%s, %d steps from %d end at noise %v", schedule, steps, from, noise(last))
				}
			}
		}
	}
}

func TestTimesOfAStartEndAtAGivenShareOfItsNoise(t *testing.T) {
	tables := mustTables(t, Linear)
	want := []int{tables.TimestepOf(2), tables.TimestepOf(1), tables.TimestepOf(0.5)}
	if got := timesFrom(tables, want[0], 3, 0.25); !slices.EqualFunc(got, want, func(a, b int) bool { return max(a-b, b-a) <= 1 }) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestGreyImagesInThreeChannels(t *testing.T) {
	c := Codec{Image: device.Shape{C: 1, H: 1, W: 2}, Factor: 1, Replicate: true}
	source := make([]float32, c.Grid().Len())
	c.Expand(source, []float32{0.5, -1})
	if want := []float32{0.5, -1, 0.5, -1, 0.5, -1}; !slices.Equal(source, want) {
		t.Fatalf("expanded to %v, want %v", source, want)
	}
	source[2] = 2
	if got, want := c.Reduce(source), []float32{1, -1}; !slices.Equal(got, want) {
		t.Errorf("reduced to %v, want %v", got, want)
	}
}
