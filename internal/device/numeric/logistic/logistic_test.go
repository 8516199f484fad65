package logistic

import (
	"math"
	"slices"
	"testing"
)

func near(got []float32, want ...float64) bool {
	return slices.EqualFunc(got, want, func(g float32, w float64) bool { return math.Abs(float64(g)-w) <= 1e-6 })
}

func TestInputsHaveRoomForTheBias(t *testing.T) {
	for features, want := range map[int]int{1: 16, 15: 16, 16: 32} {
		if got := Inputs(features); got != want {
			t.Errorf("%d features have %d inputs, want %d", features, got, want)
		}
	}
}

func TestLogits(t *testing.T) {
	n := Inputs(2)
	c, input := Classifier{Pooled: []float32{1, -1}, Relevance: []float32{3, 2}, Weights: make([]float32, 2*n)}, make([]float32, n)
	copy(c.Weights, []float32{1, 2, 5})
	copy(c.Weights[n:], []float32{-1, 0, 10})
	// (3, 4) at a norm of 1, whatever the distance from the pooled mean.
	for _, features := range [][]float32{{2, 1}, {11, 19}} {
		if got := c.Logits(input, features); !near(got, 0.6+1.6+1, -0.6+2) || !near(input[:4], 0.6, 0.8, BiasInput, 0) {
			t.Errorf("%v has the input %v and the logits %v", features, input, got)
		}
	}
	if got := c.Logits(input, c.Pooled); !near(got, 1, 2) {
		t.Errorf("the pooled mean has the logits %v, not the biases", got)
	}
}

func TestResidual(t *testing.T) {
	if got := Residual([]float32{0, math.Ln2, float32(math.Log(5))}, 1); !near(got, -1.0/8, 1-2.0/8, -5.0/8) {
		t.Errorf("odds of 1:2:5 have the residual %v", got)
	}
	// Large logits do not overflow, and a hopeless class still counts as one at MinLogit.
	if got := Residual([]float32{1e4, -1e4, 0}, 2); !near(got, -1, 0, 1) || math.Abs(float64(got[1])/math.Exp(MinLogit)+1) > 1e-5 {
		t.Errorf("logits far apart have the residual %v", got)
	}
}
