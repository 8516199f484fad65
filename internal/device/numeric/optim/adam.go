package optim

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/format/floatbits"
)

// AdamConfig holds the settings of Adam (Kingma and Ba 2015).
type AdamConfig struct {
	Beta1, Beta2 float64 // decay of the first and second moment, in [0, 1)
	Eps          float32 // added to the root of the second moment
	// WeightDecay is decoupled from the gradient (AdamW, Loshchilov and Hutter
	// 2019); 0 is plain Adam.
	WeightDecay float32
	// NoiseVariance is the variance that the privacy noise adds to each
	// coordinate of the gradient, (σC/B)². It is subtracted from the
	// bias-corrected second moment, which is then kept above NoiseFloor (Tang,
	// Shpilevskiy, Lécuyer 2024, DP-AdamBC, algorithm 1). 0 is plain Adam.
	NoiseVariance float32
	NoiseFloor    float32 // lower limit of the second moment when NoiseVariance > 0
}

// DefaultAdam has the usual constants: 0.9, 0.999, 1e-8, no decay.
func DefaultAdam() AdamConfig { return AdamConfig{Beta1: 0.9, Beta2: 0.999, Eps: 1e-8} }

func (c AdamConfig) validate() error {
	switch {
	case !(c.Beta1 >= 0 && c.Beta1 < 1), !(c.Beta2 >= 0 && c.Beta2 < 1):
		return fmt.Errorf("the betas of Adam must lie in [0, 1), but are %v and %v", c.Beta1, c.Beta2)
	case !(c.Eps >= 0), !(c.WeightDecay >= 0), !(c.NoiseVariance >= 0):
		return fmt.Errorf("eps (%v), weight decay (%v) and noise variance (%v) of Adam must not be negative", c.Eps, c.WeightDecay, c.NoiseVariance)
	case c.NoiseVariance > 0 && !(c.NoiseFloor > 0):
		return fmt.Errorf("a noise variance of Adam needs a noise floor above 0, but it is %v", c.NoiseFloor)
	}
	return nil
}

// Adam is Adam, AdamW or DP-Adam with bias correction, by its settings.
type Adam struct {
	c      AdamConfig
	m, v   []float32 // first and second moment
	power1 float64   // Beta1^t and
	power2 float64   // Beta2^t after t steps, as running products
}

// NewAdam returns an optimizer of dim parameters whose moments are zero.
func NewAdam(dim int, c AdamConfig) (*Adam, error) {
	if err := c.validate(); err != nil {
		return nil, err
	}
	return &Adam{c: c, m: make([]float32, dim), v: make([]float32, dim), power1: 1, power2: 1}, nil
}

// SetNoise changes NoiseVariance and NoiseFloor for the following steps. They are
// no part of the state: who changes them does so again after a restart.
func (a *Adam) SetNoise(variance, floor float32) error {
	c := a.c
	c.NoiseVariance, c.NoiseFloor = variance, floor
	if err := c.validate(); err != nil {
		return err
	}
	a.c = c
	return nil
}

// Step implements Optimizer.
func (a *Adam) Step(params, grad []float32, lr float32) error {
	if err := checkLengths(len(a.m), params, grad); err != nil {
		return err
	}
	a.BeginStep(lr)(0, params, grad)
	return nil
}

// BeginStep implements Partwise.
func (a *Adam) BeginStep(lr float32) func(at int, params, grad []float32) {
	step := a.Next(lr)
	return func(at int, params, grad []float32) {
		kernel.Adam(params, a.m[at:][:len(params)], a.v[at:][:len(params)], grad, step)
	}
}

// Moments are the optimizer's own slices, for a device that takes the steps.
func (a *Adam) Moments() (first, second []float32) { return a.m, a.v }

// Next counts a step, and returns its constants.
func (a *Adam) Next(lr float32) kernel.AdamStep {
	a.power1 = float64(a.power1 * a.c.Beta1)
	a.power2 = float64(a.power2 * a.c.Beta2)
	return kernel.AdamStep{
		Beta1: float32(a.c.Beta1), Rest1: float32(1 - a.c.Beta1),
		Beta2: float32(a.c.Beta2), Rest2: float32(1 - a.c.Beta2),
		Rate:       float32(float64(lr) / (1 - a.power1)),
		Correction: float32(1 - a.power2),
		Keep:       1 - float32(lr*a.c.WeightDecay),
		Eps:        a.c.Eps, NoiseVariance: a.c.NoiseVariance, NoiseFloor: a.c.NoiseFloor,
	}
}

// MarshalState implements Optimizer.
func (a *Adam) MarshalState() ([]byte, error) { return slices.Concat(a.StatePieces()...), nil }

// StatePieces implements Optimizer.
func (a *Adam) StatePieces() [][]byte {
	return statePieces(algorithmAdam, []float64{a.power1, a.power2}, a.m, a.v)
}

// UnmarshalState implements Optimizer.
func (a *Adam) UnmarshalState(state []byte) error {
	scalars := make([]float64, 2)
	if err := decodeState(state, algorithmAdam, scalars, a.m, a.v); err != nil {
		return err
	}
	a.power1, a.power2 = scalars[0], scalars[1]
	return nil
}

// Compressed is the state with the moments as bfloat16.
func (a *Adam) Compressed() []byte {
	b := make([]byte, 0, 16+4*len(a.m))
	b = binary.LittleEndian.AppendUint64(b, math.Float64bits(a.power1))
	b = binary.LittleEndian.AppendUint64(b, math.Float64bits(a.power2))
	return floatbits.AppendBFloat16(floatbits.AppendBFloat16(b, a.m), a.v)
}

// SetMean sets the moments to the mean of those in Compressed states, and the number of steps to the last one's.
func (a *Adam) SetMean(states ...[]byte) error {
	clear(a.m)
	clear(a.v)
	size, share := 2*len(a.m), 1/float32(len(states))
	for _, b := range states {
		if len(b) != 16+2*size {
			return fmt.Errorf("the optimizer's compressed state has %d bytes, not %d", len(b), 16+2*size)
		}
		a.power1, a.power2 = math.Float64frombits(binary.LittleEndian.Uint64(b)), math.Float64frombits(binary.LittleEndian.Uint64(b[8:]))
		if err := errors.Join(floatbits.AddBFloat16(a.m, share, b[16:][:size]), floatbits.AddBFloat16(a.v, share, b[16+size:])); err != nil {
			return err
		}
	}
	return nil
}
