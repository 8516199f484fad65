package textures

import (
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/texture"
	"github.com/dploda/dploda/internal/phase/statistics"
	"github.com/dploda/dploda/internal/phase/statistics/statisticstest"
)

func TestKind(t *testing.T) {
	image, thumbnail := device.Shape{C: 3, H: 24, W: 32}, device.Shape{C: 3, H: 12, W: 16}
	k := New(image, thumbnail, texture.Depth{Levels: 2, Mapped: 1}, new(SteeringFor(0)))
	statisticstest.Check(t, k, image, nil)

	first := k.Dim() - len(statisticstest.Extract(t, k, thumbnail, nil, statisticstest.Images(thumbnail, 1)...)[0])
	metric := k.Objective(statistics.Pass{Peaks: 1}, slices.Repeat([]float32{1}, k.Dim()), first).Metric
	if first == 0 || slices.Max(metric[:first]) != 0 || slices.Min(metric[first:]) <= 0 {
		t.Errorf("a thumbnail lacks %d statistics, and the metric does not count exactly the others", first)
	}
}
