package distill

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/safetensors"
)

const (
	keyFormat = "dploda.clusters"
	format    = "1"
)

// Encode returns the clusters as a safetensors file. Equal clusters give equal bytes.
func (c *Clusters) Encode() ([]byte, error) {
	var features, thumbnails, counts []float32
	for b := range slices.Chunk(c.sums, c.block()) {
		features, thumbnails, counts = append(features, b[:c.Dimensions]...), append(thumbnails, b[c.Dimensions:len(b)-1]...), append(counts, b[len(b)-1])
	}
	return safetensors.Encode([]safetensors.Tensor{
		{Name: "features", Dims: []int{c.Classes, c.PerClass, c.Dimensions}, Data: features},
		{Name: "thumbnails", Dims: []int{c.Classes, c.PerClass, c.Channels, thumbnailSide, thumbnailSide}, Data: thumbnails},
		{Name: "counts", Dims: []int{c.Classes, c.PerClass}, Data: counts},
		{Name: "noise", Dims: []int{1}, Data: []float32{c.noise}},
	}, map[string]string{keyFormat: format})
}

// Parse reads what Encode returned.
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
