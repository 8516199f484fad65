package distill

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/format/safetensors"
)

const (
	keyFormat = "dploda.clusters"
	format    = "1"
)

// Parse reads the clusters' file.
func Parse(content []byte) (*Clusters, error) {
	list, metadata, err := safetensors.Decode(content)
	if err != nil {
		return nil, err
	}
	if version := metadata[keyFormat]; version != format {
		return nil, fmt.Errorf("it has clusters format %q; this dploda reads %q", version, format)
	}
	tensors := map[string]safetensors.Tensor{}
	for _, t := range list {
		if slices.ContainsFunc(t.Data, func(v float32) bool { return math.IsNaN(float64(v - v)) }) {
			return nil, fmt.Errorf("its tensor %.40q holds values that are no finite numbers", t.Name)
		}
		tensors[t.Name] = t
	}
	features, thumbnails, counts, noise := tensors["features"], tensors["thumbnails"], tensors["counts"].Data, tensors["noise"].Data
	misfit := errors.New("its tensors features, thumbnails, counts and noise do not fit together")
	if len(features.Dims) != 3 || len(thumbnails.Dims) != 5 || len(features.Data) == 0 || len(thumbnails.Data) == 0 || len(noise) != 1 {
		return nil, misfit
	}
	c := &Clusters{Spec: Spec{features.Dims[0], features.Dims[1], features.Dims[2], thumbnails.Dims[2]}, noise: noise[0]}
	small := c.thumbnail().Len()
	if len(counts) != c.Classes*c.PerClass || len(thumbnails.Data) != len(counts)*small {
		return nil, misfit
	}
	for k, n := range counts {
		c.sums = append(append(append(c.sums, features.Data[k*c.Dimensions:][:c.Dimensions]...), thumbnails.Data[k*small:][:small]...), n)
	}
	return c, nil
}
