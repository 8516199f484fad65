package prototype

import (
	"errors"
	"slices"

	"gorgonia.org/tensor"

	"github.com/dploda/dploda/internal/numeric/tensors"
)

// Dense are the centres' pixels [class, cluster, channel, side, side] and weights
// [class, cluster], in the centres' memory.
func (c *Centers) Dense() (pixels, weights *tensor.Dense) {
	s := c.Spec
	return tensors.Of(c.Pixels, s.Classes, s.Clusters, s.Channels, s.Side, s.Side), tensors.Of(c.Weights, s.Classes, s.Clusters)
}

// FromDense is the inverse of Dense. The centres serve to sample: no more rounds can follow.
func FromDense(pixels, weights *tensor.Dense) (*Centers, error) {
	p, w := pixels.Shape(), weights.Shape()
	if len(p) != 5 || p[3] != p[4] || !slices.Equal(w, p[:2]) {
		return nil, errors.New("prototypes have the shape [class, cluster, channel, side, side], and their weights [class, cluster]")
	}
	c := &Centers{Spec: Spec{Classes: p[0], Clusters: p[1], Channels: p[2], Side: p[3], Rounds: 1}, Round: 1}
	err := c.Spec.Validate()
	if err == nil {
		c.Pixels, err = tensors.Values[float32](pixels)
	}
	if err == nil {
		c.Weights, err = tensors.Values[float32](weights)
	}
	if err != nil {
		return nil, err
	}
	return c, nil
}
