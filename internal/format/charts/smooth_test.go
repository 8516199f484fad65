package charts

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
)

// noisyShare is a share of 0.7 under Gaussian noise.
func noisyShare(random *rand.Rand, steps int, sigma float64) Chart {
	c := Chart{Format: func(y float64) string { return fmt.Sprint(y) }}
	for i := range steps {
		c.Curve.X, c.Curve.Y = append(c.Curve.X, float64(i)), append(c.Curve.Y, 0.7+sigma*random.NormFloat64())
	}
	return c
}

// Two standard errors hold 95 %. Of 400 independent curves, 90 to 99 % are within four standard
// deviations of that.
func TestTheBandHoldsTheTruth(t *testing.T) {
	random, inside := rand.New(rand.NewPCG(3, 4)), 0
	for range 400 {
		c := noisyShare(random, 400, 1).Smoothed(1)
		last := len(c.Curve.Y) - 1
		low, high := c.Behind[0].Y[last], c.Behind[1].Y[last]
		if high-low > 0.5 {
			t.Fatalf("a band from %v to %v", low, high)
		}
		if low <= 0.7 && 0.7 <= high {
			inside++
		}
	}
	if inside < 360 || inside > 396 {
		t.Errorf("%d of 400 bands hold the true value", inside)
	}
}

func TestNoiseAloneIsNotDrawn(t *testing.T) {
	random := rand.New(rand.NewPCG(5, 6))
	for _, c := range []struct {
		steps int
		sigma float64
		drawn int // points
	}{{40, 1.5, 0}, {3, 0, 0}, {40, math.NaN(), 0}, {40, 0, 40}, {40, 0.005, 40}} {
		chart := noisyShare(random, c.steps, c.sigma).Smoothed(1)
		figure, err := chart.HTML()
		if err != nil || len(chart.Curve.X) != c.drawn || (figure == "") != (c.drawn == 0) {
			t.Errorf("%+v: %d points, %v", c, len(chart.Curve.X), err)
		}
	}
}
