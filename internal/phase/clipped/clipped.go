// Package clipped estimates the means of several groups from noised sums, with a clipping radius that it
// finds privately. It shapes a unit's vector; the task still clips that vector and checks its norm.
package clipped

import (
	"math"

	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// A unit's vector has a row for each group, and a tail. A row has three parts: the group's values, the group's share of
// the unit's images times the clipping factor, and that share itself. The tail has two: 1, and log(the unit's norm /
// the radius). These are the weights of the five parts; their squares sum to less than 1. Source: a choice that leaves
// the values 85 % of the squared norm.
const (
	valueWeight, factorWeight, shareWeight = 0.92, 0.27, 0.14
	unitWeight, logNormWeight              = 0.12, 0.2
)

// Dim is the number of coordinates of a sum.
func Dim(groups, width int) int { return groups*(width+2) + 2 }

// Means are weighted means, in which a unit beyond the radius counts less. Unlike means of clipped
// values, they are not biased toward zero.
type Means struct {
	Groups, Width int
	Sigma         float32 // the standard deviation of the noise in a sum
	Margin        float32 // the radius divided by the geometric mean of the units' norms
	*Totals
}

// Totals are what the sums so far add up to.
type Totals struct {
	Radius  float32
	Steps   float32
	Squares float32   // the sum of the steps' squared radii
	Rows    []float32 // laid out like the rows of a sum; may be longer
}

// Reset clears the totals, to estimate new means from this radius on.
func (t *Totals) Reset(radius float32) {
	clear(t.Rows)
	t.Radius, t.Steps, t.Squares = radius, 0, 0
}

// Fields returns the totals as entries of a phase.Fields.
func (t *Totals) Fields() []any { return []any{&t.Radius, &t.Steps, &t.Squares, t.Rows} }

func (m Means) row(vector []float32, group int) []float32 {
	return vector[group*(m.Width+2):][:m.Width+2]
}

// Contribute writes a unit's vector into dst, which must be zero. It calls add for each of the unit's images. add must
// call row once, with the image's group, and add the image's values to the slice that row returns.
func (m Means) Contribute(dst *clip.Vector, images []uint32, add func(image int, row func(group int) []float32)) {
	var rows [][]float32
	for _, image := range images {
		add(int(image), func(group int) []float32 {
			row := dst.Block(group*(m.Width+2), (group+1)*(m.Width+2))
			if row[m.Width]++; row[m.Width] == 1 {
				rows = append(rows, row)
			}
			return row[:m.Width]
		})
	}
	var squares float32
	for _, row := range rows {
		squares += linalg.Inner(row[:m.Width], row)
	}
	n := float32(len(images))
	ratio := linalg.Sqrt(squares) / (n * m.Radius)
	factor := 1 / max(ratio, 1)
	for _, row := range rows {
		share := row[m.Width] / n
		linalg.WeightedSum(row, valueWeight*factor/(n*m.Radius), row, 0, row)
		row[m.Width], row[m.Width+1] = factorWeight*factor*share, shareWeight*share
	}
	end := Dim(m.Groups, m.Width)
	tail := dst.Block(end-2, end)
	tail[0] = unitWeight
	tail[1] = logNormWeight * min(linalg.Log(max(m.Margin*ratio, 1/math.E)), 1)
}

// Add takes a noised sum, and moves the radius (Andrew et al. 2021) as far as the noise allows.
func (m Means) Add(sum []float32) { m.AddDivided(sum, 1) }

// AddDivided is Add for a sum in which each group is split into parts consecutive rows. Their noises add up, so the sum
// counts as 1/parts of a step.
func (m Means) AddDivided(sum []float32, parts int) {
	n := float32(parts)
	for part := range m.Groups * parts {
		total, row := m.row(m.Rows, part/parts), m.row(sum, part)
		linalg.AddScaled(total[:m.Width], m.Radius/valueWeight/n, row[:m.Width])
		total[m.Width] += row[m.Width] / factorWeight / n
		total[m.Width+1] += row[m.Width+1] / shareWeight / n
	}
	m.Steps += 1 / n
	m.Squares += m.Radius * m.Radius / n
	tail := sum[Dim(m.Groups*parts, m.Width)-2:]
	units := max(tail[0]/unitWeight, 1) + float32(2*m.Sigma/logNormWeight*linalg.Sqrt(m.Steps))
	const minRadius = 1e-4 // equal images would drive it to zero
	m.Radius = max(m.Radius*linalg.Exp(min(max(tail[1]/(logNormWeight*units), -1), 1)), minRadius)
}

// Units is the noised number of a group's units in an average step.
func (m Means) Units(group int) float32 { return m.row(m.Rows, group)[m.Width+1] / max(m.Steps, 1) }

// UnitsNoise is the standard deviation of Units.
func (m Means) UnitsNoise() float32 { return m.Sigma / (shareWeight * linalg.Sqrt(max(m.Steps, 1))) }

// Mean pools the groups [from, to). It also returns the standard deviation of each value's noise.
func (m Means) Mean(from, to int) (mean []float32, noise float32) {
	mean = make([]float32, m.Width+2)
	for group := from; group < to; group++ {
		linalg.AddScaled(mean, 1, m.row(m.Rows, group))
	}
	sigma := float32(m.Sigma * linalg.Sqrt(float32(to-from)))
	weight := max(mean[m.Width], 2*sigma*linalg.Sqrt(m.Steps)/factorWeight, 1e-3) // a smaller weight would be mostly noise
	return linalg.Scaled(1/weight, mean[:m.Width]), sigma * linalg.Sqrt(m.Squares) / (valueWeight * weight)
}
