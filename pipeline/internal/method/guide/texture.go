package guide

import (
	"slices"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/model/draws"
)

const (
	scales  = 3  // each of half the side
	filters = 64 // of a scale
	taps    = 32 // of a filter: 3x3 in three planes, a bias, and zeros up to the kernel's width
	biasTap = 27

	// Floors keep the square roots' slopes finite, and gains bring each block to a norm below 1.
	meanFloor, meanGain = 0.002, 1.0 / 5
	peakFloor, peakGain = 0.01, 1.0 / 12
)

// randomFilters are [scale][filter][tap]. Every fourth responds to a colour, the others to contrast alone.
func randomFilters() []float32 {
	all, random := make([]float32, scales*filters*taps), draws.New(draws.SeedKey(0, "guide")).Stream(0, 0, draws.Init)
	for i := range scales * filters {
		filter := all[i*taps:][:biasTap+1]
		random.Normals(filter)
		weights, biasSpread := filter[:biasTap], float32(0.4)
		if i%4 != 0 {
			biasSpread = 0.05
			flat := slices.Repeat([]float32{1.0 / 3}, 9)
			for plane := range slices.Chunk(weights, 9) {
				kernel.AddScaled(plane, -dot(plane, flat), flat)
			}
		}
		copy(weights, scaled(1/sqrt(dot(weights, weights)), weights))
		filter[biasTap] *= biasSpread
	}
	return all
}

// A bank is the filters of one scale.
type bank struct {
	side                int
	weights, transposed []float32    // [filter][tap] and [tap][filter]
	offsets             [biasTap]int // of each tap from a patch's corner
}

func newBank(side int, weights []float32) *bank {
	b := &bank{side: side, weights: weights, transposed: make([]float32, len(weights))}
	for i, w := range weights {
		b.transposed[i%taps*filters+i/taps] = w
	}
	for tap := range b.offsets {
		b.offsets[tap] = (tap/9*side+tap/3%3)*side + tap%3
	}
	return b
}

func (b *bank) patches() int { return (b.side - 2) * (b.side - 2) }

// rows are the patches, padded for the kernel.
func (b *bank) rows() int { return (b.patches() + kernel.Lanes - 1) / kernel.Lanes * kernel.Lanes }

func (b *bank) corner(patch int) int { return patch + 2*(patch/(b.side-2)) }

// extent and byPatch present responses to the elementwise kernels.
func (b *bank) extent() kernel.Extent {
	return kernel.Extent{C: 1, H: b.patches(), W: filters / kernel.Lanes}
}

func byPatch(responses []float32) kernel.View { return kernel.View{Data: responses, Row: filters} }

// texture is a bank's rectified responses, pooled over an image. The maximum finds a small thing
// wherever it lies.
type texture struct {
	responses  []float32        // [patch][filter]
	mean, peak [filters]float32 // square roots
	argmax     [filters]int
}

func (b *bank) forward(planes []float32) *texture {
	n, t := b.patches(), &texture{responses: make([]float32, b.rows()*filters)}
	patches := make([]float32, b.rows()*taps)
	for p := range n {
		patch, from := (*[taps]float32)(patches[p*taps:]), planes[b.corner(p):]
		for tap, offset := range &b.offsets {
			patch[tap] = from[offset]
		}
		patch[biasTap] = 1
	}
	kernel.AddProduct(t.responses, patches, b.transposed, make([]float32, taps*filters), b.rows(), taps, filters)
	kernel.ReLU(b.extent(), byPatch(t.responses), byPatch(t.responses))
	kernel.AddRows(t.mean[:], slices.Repeat([]float32{1 / float32(n)}, n), t.responses[:n*filters])
	for p := range n {
		for k, v := range (*[filters]float32)(t.responses[p*filters:]) {
			if v > t.peak[k] {
				t.peak[k], t.argmax[k] = v, p
			}
		}
	}
	for k := range filters {
		t.mean[k], t.peak[k] = meanGain*sqrt(t.mean[k]+meanFloor), peakGain*sqrt(t.peak[k]+peakFloor)
	}
	return t
}

// backward adds to dPlanes, and overwrites t's responses.
func (b *bank) backward(dPlanes []float32, t *texture, dMean, dPeak []float32) {
	var everywhere, atPeak [filters]float32
	for k := range filters {
		everywhere[k] = dMean[k] * (meanGain * meanGain / 2) / (t.mean[k] * float32(b.patches()))
		if t.responses[t.argmax[k]*filters+k] > 0 {
			atPeak[k] = dPeak[k] * (peakGain * peakGain / 2) / t.peak[k]
		}
	}
	dResponses, dPatches := t.responses, make([]float32, b.rows()*taps)
	kernel.ReLUBackward(b.extent(), byPatch(dResponses), kernel.View{Data: everywhere[:]}, byPatch(t.responses), false)
	for k, d := range atPeak {
		dResponses[t.argmax[k]*filters+k] += d
	}
	kernel.AddProduct(dPatches, dResponses, b.weights, make([]float32, taps*filters), b.rows(), filters, taps)
	for p := range b.patches() {
		patch, to := (*[taps]float32)(dPatches[p*taps:]), dPlanes[b.corner(p):]
		for tap, offset := range &b.offsets {
			to[offset] += patch[tap]
		}
	}
}
