package augment

import (
	"slices"

	"github.com/dploda/dploda/internal/device"
)

// Mirror exchanges left and right of a CHW image of the shape, in place.
func Mirror(image []float32, shape device.Shape) {
	for row := range slices.Chunk(image, shape.W) {
		slices.Reverse(row)
	}
}
