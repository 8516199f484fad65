package encoder

import (
	"fmt"
	"maps"

	"github.com/dploda/dploda/internal/safetensors"
)

// Cut is a ResNet's first stages, pooled over a grid of up to 4x4 cells. Such features say which
// parts lie where. On small images they tell classes apart better than the last stage's, a small
// network can learn to follow them, and an image can be found again from them.
func (n *Network) Cut(stages int) (*Network, error) {
	cut := *n
	cut.stages, cut.Name = stages, fmt.Sprintf("%s up to layer%d", n.Name, stages)
	cut.weights = maps.Clone(n.weights)
	maps.DeleteFunc(cut.weights, func(name string, _ safetensors.Tensor) bool {
		var stage int
		_, err := fmt.Sscanf(name, "layer%d.", &stage)
		return err == nil && stage > stages
	})
	return &cut, cut.check()
}
