package classifier

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"gonum.org/v1/gonum/mat"
	"gonum.org/v1/gonum/stat"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/nn/encoder"
)

// The keys of a features file's metadata.
const (
	keyFeatures = "dploda.features" // the format
	keyPublic   = "dploda.public_data"
	keyImage    = "dploda.image" // channels, height and width

	featuresFormat = "1"
	imageFormat    = "%d %d %d"
)

// IsFeatures says whether a safetensors file with such metadata is a features file.
func IsFeatures(metadata map[string]string) bool { return metadata[keyFeatures] != "" }

// CheckFeatures says why there are no features of images of a shape, if there are none.
func CheckFeatures(s device.Shape) error {
	if max(s.H, s.W) > plainSide {
		return fmt.Errorf("a CNN's features are of images with sides of %d to %d pixels, not %dx%d; a ResNet's folder serves larger ones", minSide, plainSide, s.H, s.W)
	}
	return Check(CNN, s, 2)
}

// SaveFeatures writes the convolutions of a CNN that was trained on public images,
// called by name, in half precision. Equal classifiers give equal bytes.
func (c *Classifier) SaveFeatures(path, publicData string) error {
	if c.net.network != CNN {
		return fmt.Errorf("features are those of a %s, not of a %s", CNN, c.net.network)
	}
	if err := CheckFeatures(c.net.shape); err != nil {
		return err
	}
	var tensors []safetensors.Tensor
	for _, p := range c.net.gradient.Params()[:2*len(widths)] {
		tensors = append(tensors, safetensors.Tensor{Name: p.Name, Dims: p.Dims, Data: c.weights[p.Offset : p.Offset+p.Len()], Half: true})
	}
	s := c.net.shape
	return safetensors.Write(path, tensors, map[string]string{
		keyFeatures: featuresFormat, keyPublic: publicData, keyImage: fmt.Sprintf(imageFormat, s.C, s.H, s.W),
	})
}

// MaxFeatures bounds a features file, in bytes.
const MaxFeatures = 1 << 24

// ParseFeatures reads the content of a file that SaveFeatures wrote. The network's name is
// what it was trained on.
func ParseFeatures(content []byte) (*encoder.Network, error) {
	tensors, metadata, err := safetensors.Decode(content)
	if err != nil {
		return nil, err
	}
	switch version := metadata[keyFeatures]; version {
	case featuresFormat:
	case "":
		return nil, errors.New("it is not a file of dploda features: its metadata do not say so")
	default:
		return nil, fmt.Errorf("it has features format %q; this dploda reads %q", version, featuresFormat)
	}
	var s device.Shape
	if _, err := fmt.Sscanf(metadata[keyImage], imageFormat, &s.C, &s.H, &s.W); err != nil {
		return nil, fmt.Errorf("its metadata key %s is %s, not three numbers", keyImage, strconv.Quote(metadata[keyImage]))
	}
	if err := CheckFeatures(s); err != nil {
		return nil, err
	}
	return encoder.NewSmallCNN(metadata[keyPublic], s, tensors)
}

// Gaussian is a multivariate normal distribution, fitted to points.
type Gaussian struct {
	mean       []float64
	covariance *mat.SymDense
}

// NewGaussian fits a distribution to the rows; the covariance is divided by one
// less than their number.
func NewGaussian(rows *mat.Dense) *Gaussian {
	n, d := rows.Dims()
	g := &Gaussian{mean: make([]float64, d), covariance: mat.NewSymDense(d, nil)}
	for k := range d {
		for i := range n {
			g.mean[k] += rows.At(i, k) / float64(n)
		}
	}
	stat.CovarianceMatrix(g.covariance, rows, nil)
	return g
}

// FitFeatures fits a distribution to the images' features in a network.
func FitFeatures(ctx context.Context, dev device.Device, threads int, n *encoder.Network, images encoder.Images) (*Gaussian, error) {
	if images.Len() < 2 {
		return nil, fmt.Errorf("a covariance of features needs at least two images, not %d", images.Len())
	}
	rows, err := n.Table(ctx, dev, threads, images)
	if err != nil {
		return nil, err
	}
	return NewGaussian(rows), nil
}
