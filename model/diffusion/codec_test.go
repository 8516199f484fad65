package diffusion

import (
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device"
)

func TestTheGridMayGoFromZeroToOne(t *testing.T) {
	image := []float32{-1, -0.5, 0, 1}
	for _, factor := range []int{1, 2} {
		c, grid, back := Codec{Image: device.Shape{C: 1, H: 2, W: 2}, Factor: factor, UnitRange: true}, make([]float32, 4), make([]float32, 4)
		c.Unshuffle(grid, image)
		if c.Shuffle(back, grid); !slices.Equal(grid, []float32{0, 0.25, 0.5, 1}) || !slices.Equal(back, image) {
			t.Errorf("factor %d: the grid has %v, and gives back %v", factor, grid, back)
		}
	}
}
