// Package prototype reads prototypes.safetensors: a few noised mean images for each class, on which the network of a
// stored model is conditioned through its base's prototype channel.
package prototype

import (
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/format/safetensors"
)

// File is the name of the prototypes in share/.
const File = "prototypes.safetensors"

type prototypes struct {
	classes, clusters, channels, side int

	pixels  []float32 // [class][cluster][channel][side][side], in [0, 1]
	weights []float32 // [class][cluster]; those of a class sum to 1
}

func decode(content []byte) (*prototypes, error) {
	tensors, _, err := safetensors.Decode(content)
	if err != nil {
		return nil, fmt.Errorf("it is not a readable safetensors file: %w", err)
	}
	byName := map[string]safetensors.Tensor{}
	for _, t := range tensors {
		byName[t.Name] = t
	}
	pixels := byName["prototypes"]
	weights := byName["weights"]
	d := pixels.Dims
	if len(d) != 5 || d[3] != d[4] || !slices.Equal(weights.Dims, d[:2]) || len(pixels.Data) == 0 {
		return nil, errors.New("it has no tensors prototypes [class, cluster, channel, side, side] " +
			"and weights [class, cluster]")
	}
	return &prototypes{d[0], d[1], d[2], d[3], pixels.Data, weights.Data}, nil
}

// chooseCluster maps a uniform number in [0, 1) to a cluster of the class, by the clusters' weights.
func (p *prototypes) chooseCluster(class int, u float64) int {
	for k := range p.clusters - 1 {
		u -= float64(p.weights[class*p.clusters+k])
		if u < 0 {
			return k
		}
	}
	return p.clusters - 1
}

// channel returns a prototype as the network takes it: 2·pixel − 1, so that 0 can stand for no prototype.
func (p *prototypes) channel(class, cluster int) []float32 {
	values := make([]float32, p.channels*p.side*p.side)
	first := (class*p.clusters + cluster) * len(values)
	for i := range values {
		values[i] = float32(2*p.pixels[first+i]) - 1
	}
	return values
}
