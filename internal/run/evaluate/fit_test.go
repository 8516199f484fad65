package evaluate

import (
	"testing"

	"github.com/dploda/dploda/internal/inputs/drawn"
	"github.com/dploda/dploda/pipeline/results"
)

// TestATrainingThatNeverFitsEnds: by its epochs on few images, and by its steps on many.
func TestATrainingThatNeverFitsEnds(t *testing.T) {
	images := drawn.Shapes(1, 20)
	for trained, want := range map[int]int{18: 256, 1800: 137} {
		c := &results.Classifier{Fit: new(0.5), Epochs: 1, TrainedImages: trained}
		for next := c.Epochs; next > 0; next = Longer(c, images, 64) {
			c.Epochs = next
		}
		if c.Epochs != want {
			t.Errorf("%d images: %d epochs, not %d", trained, c.Epochs, want)
		}
	}
}
