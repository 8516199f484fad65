package charts

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// In parts of a curve's scale: the standard error that smoothing aims at, and the largest at which
// a curve is drawn, where its band covers half the scale.
const aimedError, largestError = 0.025, 0.125

// fewestPoints are needed to estimate noise.
const fewestPoints = 8

// Smoothed replaces a curve of noisy values by their moving mean, between two lines at twice its
// standard error. scale is the range in which the true values matter. A curve that stays noise
// even so is removed, and the chart is not drawn.
func (c Chart) Smoothed(scale float64) Chart {
	raw, n := c.Curve, len(c.Curve.Y)
	c.Curve, c.Behind = Curve{}, nil
	if n < fewestPoints {
		return c
	}
	sigma := noise(raw.Y)
	if usable := scale > 0 && sigma/math.Sqrt(float64(n/2)) <= largestError*scale; !usable {
		return c
	}
	window := int(min(max(1, math.Ceil(math.Pow(sigma/(aimedError*scale), 2))), float64(n/2)))
	band := 2 * sigma / math.Sqrt(float64(window))
	var low, high []float64
	for end := window; end <= n; end++ {
		y := Curve{Y: raw.Y[end-window : end]}.Mean()
		c.Curve.X, c.Curve.Y = append(c.Curve.X, raw.X[end-1]), append(c.Curve.Y, y)
		low, high = append(low, y-band), append(high, y+band)
	}
	c.Behind = []Curve{{c.Curve.X, low}, {c.Curve.X, high}}
	what := "The pale lines are two standard errors away"
	if window > 1 {
		what = fmt.Sprintf("Each point is the mean of the last %d values; the pale lines are two standard errors away", window)
	}
	c.Note = strings.TrimSpace(fmt.Sprintf("%s %s (± %s).", c.Note, what, c.Format(band)))
	return c
}

// noise estimates the standard deviation of independent noise on a slowly changing curve, from
// the median difference of neighbours: that of two standard normal values is 0.954.
func noise(y []float64) float64 {
	differences := make([]float64, len(y)-1)
	for i := range differences {
		differences[i] = math.Abs(y[i+1] - y[i])
	}
	slices.Sort(differences)
	return differences[len(differences)/2] / 0.954
}

// Mean returns the mean of the curve's values.
func (c Curve) Mean() (sum float64) {
	for _, y := range c.Y {
		sum += y
	}
	return sum / float64(len(c.Y))
}
