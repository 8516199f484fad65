package main

import (
	"cmp"
	"errors"
	"fmt"
	"math"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/cuda"
	"github.com/dploda/dploda/internal/device/numeric/resample"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/vit"
)

// encoderErrors are relative to the norms of the processor's results.
type encoderErrors struct {
	Features float64 `json:"features,omitempty"`
	Gradient float64 `json:"gradient"`
}

// mostEncoderErrors are the tolerances of package vit, doubled in float32, where the processor rounds as much.
var mostEncoderErrors = map[cuda.Precision]encoderErrors{cuda.Float32: {4e-5, 4e-4}, cuda.SIMT: {4e-5, 4e-4}, cuda.BFloat16: {0.03, 0.1}}

func encoderChecks(*options) (checks []check) {
	for _, p := range precisions {
		checks = append(checks, inPrecision(p, "against the processor", func(s *testbed) (any, string, error) { return s.compareEncoders(p) }),
			inPrecision(p, "a step of steering", func(s *testbed) (any, string, error) { return s.compareSteering(p) }))
	}
	return checks
}

// loadEncoder returns that of --encoder, or else a tiny one of random weights.
func (o *options) loadEncoder() (*vit.Model, error) {
	if o.encoder == "" {
		return vit.Random(1), nil
	}
	return vit.Load(o.encoder)
}

func (s *testbed) compareEncoders(p cuda.Precision) (any, string, error) {
	dev, opened := s.device(p, 2)
	m, err := s.loadEncoder()
	if err = errors.Join(opened, err); err != nil {
		return nil, "", err
	}
	weights := cmp.Or(s.encoder, "tiny random weights (--encoder gives real ones)")
	wantFeatures, wantGradient, onCPU := encode(cpu.New(), m)
	features, gradient, onGPU := encode(dev, m)
	if err := errors.Join(onCPU, onGPU); err != nil {
		return nil, "", err
	}
	off := encoderErrors{relativeError(features, wantFeatures), relativeError(gradient, wantGradient)}
	if most := mostEncoderErrors[p]; !(off.Features <= most.Features && off.Gradient <= most.Gradient) {
		err = fmt.Errorf("the encoder's results are not the processor's: the relative errors may be %g and %g", most.Features, most.Gradient)
	}
	return off, fmt.Sprintf("%s: relative error %.1e of the features, %.1e of their gradient, with %s", p, off.Features, off.Gradient, weights), err
}

// encode returns the features of a smooth image, on which rounding shows most, and the gradient of their
// distance from a random target.
func encode(dev device.Device, m *vit.Model) (features, gradient []float32, _ error) {
	coarse, shape := device.Shape{C: 3, H: 9, W: 9}, device.Shape{C: 3, H: 6 * m.Patch, W: 6 * m.Patch}
	b := device.NewBuilder()
	network, x := m.On(b), b.Input("image", shape)
	y, err := network.Features(x, []int{m.Layers / 2, m.Layers})
	if err != nil {
		return nil, nil, err
	}
	b.Output("features", y)
	list, err := b.InputGradient("gradient", b.MSE(y, b.Input("target", b.Shape(y)), b.Input("weight", device.Shape{C: 1, H: 1, W: 1})), x)
	if err != nil {
		return nil, nil, err
	}
	exe, err := dev.Compile(list)
	if err != nil {
		return nil, nil, err
	}
	defer device.Close(exe)
	if err := network.SetParams(exe); err != nil {
		return nil, nil, err
	}
	s, err := exe.NewStream()
	if err != nil {
		return nil, nil, err
	}
	image := make([]float32, shape.Len())
	resample.Scale(resample.New(coarse, shape.H, shape.W), image, uniform("image", coarse.Len()))
	features, gradient = make([]float32, b.Shape(y).Len()), make([]float32, len(image))
	return features, gradient, errors.Join(
		s.SetInput("image", 0, image), s.SetInput("target", 0, uniform("target", len(features))), s.SetInput("weight", 0, []float32{1}),
		s.Run(), s.Output("features", 0, features), s.Output("gradient", 0, gradient))
}

// uniform draws n numbers from -1 to 1.
func uniform(name string, n int) []float32 {
	values, random := make([]float32, n), draws.New(draws.SeedKey(1, name)).Stream(0, 0, draws.Noise)
	for i := range values {
		values[i] = float32(random.Uniform(-1, 1))
	}
	return values
}

func relativeError(got, want []float32) float64 {
	var off, norm float64
	for i, w := range want {
		off, norm = math.Hypot(off, float64(got[i]-w)), math.Hypot(norm, float64(w))
	}
	return off / norm
}
