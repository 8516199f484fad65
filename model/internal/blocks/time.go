package blocks

import (
	"math"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/fmath"
	"github.com/dploda/dploda/model/denoiser"
)

// MaxTimesteps bounds T so that the sines' arguments stay in fmath's range.
const MaxTimesteps = 100_000

// Time embeds a timestep: sinusoids (Vaswani et al. 2017, section 3.5), then two linear layers.
type Time struct {
	Sinusoids    int // numbers in a row of the table
	Width        int // of the embedding
	FreqShift    int // 1 in the original DDPM, 0 elsewhere
	CosinesFirst bool
}

// Forward records the embedding of InputTime, {Width, 1, 1}.
func (e Time) Forward(g *denoiser.Graph) device.Value {
	t := g.B.Input(denoiser.InputTime, device.Shape{C: e.Sinusoids, H: 1, W: 1})
	t = g.Linear("time_embedding.linear_1", denoiser.RoleTime, t, e.Width)
	return g.Linear("time_embedding.linear_2", denoiser.RoleTime, g.B.SiLU(t), e.Width)
}

// Table returns the sinusoids of the timesteps 0 to T-1, the values of InputTime. Every
// intermediate is rounded to float32 as diffusers does, since checkpoints were
// trained with those angles; the functions themselves are evaluated in float64,
// with the same bits on every machine. T is at most MaxTimesteps.
func (e Time) Table(timesteps int) [][]float32 {
	freqs := frequencies(e.Sinusoids/2, e.FreqShift)
	table := make([][]float32, timesteps)
	for t := range table {
		table[t] = embedTime(t, e.Sinusoids, freqs, e.CosinesFirst)
	}
	return table
}

// frequencies are exp(-ln(10000) i / (half - shift)), i < half.
func frequencies(half, shift int) []float32 {
	logPeriod := float32(-9.210340371976184) // -ln 10000
	freqs := make([]float32, half)
	for i := range freqs {
		exponent := float32(logPeriod*float32(i)) / float32(half-shift)
		freqs[i] = float32(fmath.Exp(float64(exponent)))
	}
	return freqs
}

// embedTime is one row: sines then cosines (or flipped), and a zero where dim
// is odd.
func embedTime(t, dim int, freqs []float32, flip bool) []float32 {
	row := make([]float32, dim)
	sines, cosines := row[:len(freqs)], row[len(freqs):]
	if flip {
		sines, cosines = cosines, sines
	}
	for i, f := range freqs {
		sin, cos := fmath.SinCos(float64(float32(t) * f))
		if math.IsNaN(sin) {
			panic("blocks: a table of time takes at most 100,000 timesteps")
		}
		sines[i], cosines[i] = float32(sin), float32(cos)
	}
	return row
}
