// Package encoder is a public network that knows what pictures show: images become
// vectors in which those of one class lie together. Private images get theirs from it,
// and nothing here ever learns from these.
package encoder

import (
	"context"
	"math"
	"slices"

	"gonum.org/v1/gonum/mat"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// Encoder maps images to whitened features: on the public images that it was fitted to,
// they have mean 0, variance 1 and no correlation.
type Encoder struct {
	*Network
	Hash      string      // SHA-256 of its file
	center    []float32   // of the pooled features
	whitening [][]float32 // for each pooled feature what it adds to each dimension
}

// Dimensions is the length of an image's vector. The first dimensions are those in which the
// public images differ most.
func (e *Encoder) Dimensions() int { return len(e.whitening[0]) }

// Mapper is an encoder on a device. One call at a time.
type Mapper struct {
	encoder *Encoder
	network *prepared
}

// On puts the encoder on a device.
func (e *Encoder) On(dev device.Device, threads int) (*Mapper, error) {
	network, err := e.prepare(dev, threads)
	return &Mapper{e, network}, err
}

// Features returns one whitened vector for each of the images with these ids, in their
// order. The same image gives the same bits for any number of threads and any company,
// within a kind of device. Values that are no numbers are no error, which would tell of a
// private image.
func (m *Mapper) Features(ctx context.Context, images Images, ids []int) ([][]float32, error) {
	vectors := make([][]float32, len(ids))
	return vectors, m.network.pooled(ctx, images, ids, func(i int, features []float64) error {
		vectors[i] = m.encoder.whitened(features)
		return nil
	})
}

// whitened is W·(f - m).
func (e *Encoder) whitened(features []float64) []float32 {
	v := make([]float32, e.Dimensions())
	for k, weights := range e.whitening {
		kernel.AddScaled(v, float32(features[k])-e.center[k], weights)
	}
	return v
}

// All are the ids of all images.
func All(images Images) []int {
	ids := make([]int, images.Len())
	for i := range ids {
		ids[i] = i
	}
	return ids
}

// Table has a row of pooled features for each image, of which there must be one.
func (n *Network) Table(ctx context.Context, dev device.Device, threads int, images Images) (*mat.Dense, error) {
	r, err := n.prepare(dev, threads)
	if err != nil {
		return nil, err
	}
	rows := mat.NewDense(images.Len(), n.Width(), nil)
	return rows, r.pooled(ctx, images, All(images), func(i int, features []float64) error {
		if slices.ContainsFunc(features, func(v float64) bool { return math.IsNaN(v) || math.IsInf(v, 0) }) {
			return errNoNumber
		}
		rows.SetRow(i, features)
		return nil
	})
}
