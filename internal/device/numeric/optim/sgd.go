package optim

import (
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// SGD is stochastic gradient descent with momentum, as in PyTorch without
// dampening: u = momentum·u + g, p -= lr·u.
type SGD struct {
	momentum float32
	u        []float32
}

// NewSGD returns an optimizer of dim parameters with momentum in [0, 1).
func NewSGD(dim int, momentum float32) (*SGD, error) {
	if !(momentum >= 0 && momentum < 1) {
		return nil, fmt.Errorf("the momentum of SGD must lie in [0, 1), but is %v", momentum)
	}
	return &SGD{momentum: momentum, u: make([]float32, dim)}, nil
}

// Step implements Optimizer.
func (s *SGD) Step(params, grad []float32, lr float32) error {
	if err := checkLengths(len(s.u), params, grad); err != nil {
		return err
	}
	s.BeginStep(lr)(0, params, grad)
	return nil
}

// BeginStep implements Partwise.
func (s *SGD) BeginStep(lr float32) func(at int, params, grad []float32) {
	return func(at int, params, grad []float32) {
		u := s.u[at:][:len(params)]
		kernel.Combine(u, s.momentum, u, 1, grad)
		kernel.AddScaled(params, -lr, u)
	}
}

// MarshalState implements Optimizer.
func (s *SGD) MarshalState() ([]byte, error) { return slices.Concat(s.StatePieces()...), nil }

// StatePieces implements Optimizer.
func (s *SGD) StatePieces() [][]byte {
	return statePieces(algorithmSGD, nil, s.u)
}

// UnmarshalState implements Optimizer.
func (s *SGD) UnmarshalState(state []byte) error { return decodeState(state, algorithmSGD, nil, s.u) }
