package labelprobe

import (
	"slices"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// edges are the boundaries of the scores' bins. More bins would have fewer ties, and more noise.
var edges = [...]float32{-1.2, -0.4, 0.4, 1.2}

const bins = len(edges) + 1

// The outcomes of a target.
const (
	negative = iota
	positive
	outcomes
)

func (t target) outcome(row attributes.Row) int {
	if int(row[t.attribute]) == t.value {
		return positive
	}
	return negative
}

// Dim is the length of the histograms: [class][target][outcome][bin].
func (s Spec) Dim() int { return s.Classes * len(targetsOf(s.Schema)) * outcomes * bins }

func (p *Probe) firstBin(class, target, outcome int) int {
	return ((class*len(p.targets)+target)*outcomes + outcome) * bins
}

// squaredWeight is the frequency of the other outcome. So a rare finding gets less noise, and
// a label that follows from the class leaves most of the norm to the others.
func (p *Probe) squaredWeight(class, target, outcome int) float32 {
	f := min(max(p.frequencies[class*len(p.targets)+target], 0.05), 0.95)
	return [outcomes]float32{negative: f, positive: 1 - f}[outcome]
}

func (p *Probe) rowNorm(class int, row attributes.Row) float32 {
	var sum float32
	for t, target := range p.targets {
		if row[target.attribute] != attributes.Unknown {
			sum += p.squaredWeight(class, t, target.outcome(row))
		}
	}
	return linalg.Sqrt(sum)
}

// Add counts an image in the histograms of its known attributes, by a vector of at most this norm.
// A row that is rarer than every synthetic one of its class counts as less than one image.
func (p *Probe) Add(histograms []float32, norm float32, pixels []uint8, class int, row attributes.Row) {
	features := p.features(pixels)
	defer clear(features)
	divisor := max(p.norms[class], p.rowNorm(class, row)) / norm
	for t, target := range p.targets {
		if row[target.attribute] != attributes.Unknown {
			bin, _ := slices.BinarySearch(edges[:], linalg.Inner(p.weightsOf(t), features)-p.offsets[class*len(p.targets)+t])
			outcome := target.outcome(row)
			histograms[p.firstBin(class, t, outcome)+bin] += linalg.Sqrt(p.squaredWeight(class, t, outcome)) / divisor
		}
	}
}
