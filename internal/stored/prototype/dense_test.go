package prototype

import (
	"slices"
	"testing"
)

func TestDenseAndBack(t *testing.T) {
	c := New(Spec{Classes: 2, Clusters: 3, Channels: 1, Side: 4, Rounds: 1})
	for i := range c.Pixels {
		c.Pixels[i] = float32(i)
	}
	pixels, weights := c.Dense()
	if at, err := pixels.At(1, 2, 0, 3, 1); err != nil || at != c.Center(1, 2)[13] {
		t.Errorf("pixel 3, 1 of class 1, cluster 2 is %v: %v", at, err)
	}
	again, err := FromDense(pixels, weights)
	if err != nil || !slices.Equal(again.Pixels, c.Pixels) || !slices.Equal(again.Weights, c.Weights) || again.Spec != c.Spec {
		t.Errorf("%+v: %v", again, err)
	}
	if _, err := FromDense(weights, pixels); err == nil {
		t.Error("weights were taken for pixels")
	}
}
