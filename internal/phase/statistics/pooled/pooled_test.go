package pooled

import (
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase/statistics/statisticstest"
)

func TestKind(t *testing.T) {
	encoder, image := vit.Random(1), device.Shape{C: 1, H: 24, W: 32}
	statisticstest.Check(t, New(NewSettings(encoder, image)), image, encoder)
}
