package encoder

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"gonum.org/v1/gonum/mat"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/fmath"
	"github.com/dploda/dploda/internal/format/safetensors"
)

// Tests make their encoders as the stored ones were made.

const (
	Directions   = 512 // of the features that are kept at most
	orientations = 6
	waveletSide  = 5
	// brightness weighs the image itself against the wavelets' responses, which are small.
	brightness = 1.0 / 16
)

// Encode returns the encoder's file. Equal encoders give equal bytes.
func (e *Encoder) Encode() ([]byte, error) {
	i := e.Input
	metadata := map[string]string{
		keyFormat: format, keyArchitecture: e.Architecture, keyName: e.Name, keyLicence: e.Licence,
		keyImage: fmt.Sprintf(imageFormat, i.C, i.H, i.W),
	}
	if e.stages > 0 {
		metadata[keyFormat], metadata[keyStages] = cutFormat, strconv.Itoa(e.stages)
	}
	return safetensors.Encode(e.tensors(), metadata)
}

func (e *Encoder) tensors() []safetensors.Tensor {
	rows := make([]float32, 0, e.Dimensions()*len(e.center))
	for i := range e.Dimensions() {
		for _, weights := range e.whitening {
			rows = append(rows, weights[i])
		}
	}
	list := []safetensors.Tensor{
		{Name: imageMean, Dims: []int{len(e.mean)}, Data: e.mean},
		{Name: imageStd, Dims: []int{len(e.std)}, Data: e.std},
		{Name: center, Dims: []int{len(e.center)}, Data: e.center},
		{Name: whitening, Dims: []int{e.Dimensions(), len(e.center)}, Data: rows},
	}
	for _, name := range slices.Sorted(maps.Keys(e.weights)) {
		t := e.weights[name]
		t.Name = networkPrefix + name
		t.Half = !slices.ContainsFunc(t.Data, func(v float32) bool { return v != safetensors.Half(v) })
		list = append(list, t)
	}
	return list
}

// Fit whitens a network's features on public images, and returns their vectors as well. The
// encoder has the network's weights in half precision, as its file keeps them.
func Fit(ctx context.Context, dev device.Device, threads int, n *Network, images Images) (*Encoder, [][]float32, error) {
	n = n.halved()
	count, width := images.Len(), n.Width()
	if count < 2*width {
		return nil, nil, fmt.Errorf("the covariance of %d features needs at least %d public images, not %d", width, 2*width, count)
	}
	rows, err := n.Table(ctx, dev, threads, images)
	if err != nil {
		return nil, nil, err
	}
	e, err := whiten(n, mat.DenseCopyOf(rows))
	if err != nil {
		return nil, nil, err
	}
	vectors := make([][]float32, count)
	for i := range vectors {
		vectors[i] = e.whitened(rows.RawRowView(i))
	}
	content, err := e.Encode()
	e.Hash = hashOf(content)
	return e, vectors, err
}

// whiten takes the principal directions of the rows, each scaled to variance 1.
func whiten(n *Network, rows *mat.Dense) (*Encoder, error) {
	count, width := rows.Dims()
	e := &Encoder{Network: n, center: make([]float32, width), whitening: make([][]float32, width)}
	for k := range width {
		e.center[k] = float32(mat.Sum(rows.ColView(k)) / float64(count))
	}
	for i := range count {
		row := rows.RawRowView(i)
		for k := range row {
			row[k] -= float64(e.center[k])
		}
	}
	covariance := mat.NewSymDense(width, nil)
	covariance.SymOuterK(1/float64(count), rows.T())
	var eigen mat.EigenSym
	if !eigen.Factorize(covariance, true) {
		return nil, errNoNumber
	}
	var vectors mat.Dense
	eigen.VectorsTo(&vectors)
	variances := eigen.Values(nil) // ascending
	for i := width - 1; i >= max(0, width-Directions) && variances[i] > leastVariance*variances[width-1]; i-- {
		direction, scale := vectors.ColView(i), 1/math.Sqrt(variances[i])
		if largest(direction) < 0 { // its opposite is as good: one of them for all
			scale = -scale
		}
		for k := range width {
			e.whitening[k] = append(e.whitening[k], float32(scale*direction.AtVec(k)))
		}
	}
	if e.Dimensions() < 2 {
		return nil, fmt.Errorf("the public images all look alike to %s: give more varied images", n.Name)
	}
	return e, nil
}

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

// Edges returns a network of fixed wavelet filters for grey images, which are scaled to a side.
func Edges(side int) (*Network, error) {
	const taps = waveletSide * waveletSide
	filters := make([]float32, taps)
	filters[taps/2] = brightness
	for o := range orientations {
		for quarter := range 4 {
			filters = append(filters, morlet(math.Pi*float64(o)/orientations, float64(math.Pi/2*float64(quarter)))...)
		}
	}
	channels := len(filters) / taps
	n := &Network{
		Architecture: edges, Name: "oriented edges", Input: device.Shape{C: 1, H: side, W: side}, mean: []float32{0}, std: []float32{1},
		weights: map[string]safetensors.Tensor{
			"wavelets.weight": {Dims: []int{channels, 1, waveletSide, waveletSide}, Data: filters},
			"wavelets.bias":   {Dims: []int{channels}, Data: make([]float32, channels)},
		},
	}
	return n, n.check()
}

// morlet is a plane wave under a Gaussian that is twice as wide along the wave's crests, less
// what makes it blind to a constant.
func morlet(angle, phase float64) []float32 {
	const width, frequency = 0.8, 0.75 * math.Pi
	var window, wave [waveletSide * waveletSide]float64
	var mass, response float64
	sin, cos := fmath.SinCos(angle)
	for i := range window {
		x, y := float64(i%waveletSide-waveletSide/2), float64(i/waveletSide-waveletSide/2)
		across, along := float64(x*cos)+float64(y*sin), (float64(y*cos)-float64(x*sin))/2
		window[i] = fmath.Exp(-(float64(across*across) + float64(along*along)) / (2 * width * width))
		_, wave[i] = fmath.SinCos(float64(frequency*across) + phase)
		mass, response = mass+window[i], response+float64(window[i]*wave[i])
	}
	filter := make([]float32, len(window))
	for i := range filter {
		filter[i] = float32(window[i] / mass * (wave[i] - response/mass))
	}
	return filter
}

// halved is the network with its weights rounded to half precision, where that has such
// numbers. Biases are few and stay as they are.
func (n *Network) halved() *Network {
	h := *n
	h.weights = map[string]safetensors.Tensor{}
	for name, t := range n.weights {
		if len(t.Dims) > 1 && !slices.ContainsFunc(t.Data, func(v float32) bool { return notFinite(safetensors.Half(v)) }) {
			t.Data = slices.Clone(t.Data)
			for i, v := range t.Data {
				t.Data[i] = safetensors.Half(v)
			}
		}
		h.weights[name] = t
	}
	return &h
}

// leastVariance is what a direction's variance must be of the first one's: in others the
// public images are all alike, and whitening would blow up what rounding leaves.
const leastVariance = 1e-6

// largest is the element of the largest magnitude.
func largest(v mat.Vector) (l float64) {
	for k := range v.Len() {
		if w := v.AtVec(k); math.Abs(w) > math.Abs(l) {
			l = w
		}
	}
	return l
}
