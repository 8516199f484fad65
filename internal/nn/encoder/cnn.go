package encoder

import (
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/safetensors"
)

// OfCNN is the network whose features f are: the convolutions of the small CNN that 'dploda
// features' trained on public images.
func OfCNN(f *classifier.Features) (*Network, error) {
	n := &Network{
		Architecture: SmallCNN, Name: "a CNN trained on " + f.PublicData, Input: f.Shape,
		weights: map[string]safetensors.Tensor{},
	}
	for range f.Shape.C { // it takes pixels from -1 to 1
		n.mean, n.std = append(n.mean, 0.5), append(n.std, 0.5)
	}
	for _, t := range f.Convolutions() {
		n.weights[t.Name] = t
	}
	return n, n.check()
}
