package classifier

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/format/safetensors"
)

// Spec says which network a file of weights is for.
type Spec struct {
	Network Network
	Shape   device.Shape
	Classes int
}

func (n *net) spec() Spec { return Spec{n.network, n.shape, n.classes} }

// fileFormat is the version of a classifier's file.
const fileFormat = "dploda classifier 1"

// Parameters is the number of the network's weights.
func (s Spec) Parameters() (int, error) {
	n, err := newNet(s.Network, s.Shape, s.Classes)
	if err != nil {
		return 0, err
	}
	return n.gradient.Trainable(), nil
}

// Encode returns the weights as a safetensors file, by PyTorch's names and shapes.
func (s Spec) Encode(weights []float32) ([]byte, error) {
	n, err := newNet(s.Network, s.Shape, s.Classes)
	if err != nil {
		return nil, err
	}
	if len(weights) != n.gradient.Trainable() {
		return nil, fmt.Errorf("classifier %s has %d weights, not %d", s.Network, n.gradient.Trainable(), len(weights))
	}
	var tensors []safetensors.Tensor
	for _, p := range n.trained() {
		tensors = append(tensors, safetensors.Tensor{Name: p.Name, Dims: p.Dims, Data: weights[p.Offset : p.Offset+p.Len()]})
	}
	return safetensors.Encode(tensors, map[string]string{"format": fileFormat, "network": string(s.Network)})
}

// Annotate returns a classifier's file with what its user must know in the metadata: the names of
// the classes in the order of the scores, and whether it was made in test mode and is not private.
func Annotate(file []byte, classes []string, testMode bool) ([]byte, error) {
	tensors, metadata, err := safetensors.Decode(file)
	if err != nil || metadata["format"] != fileFormat {
		return nil, cmp.Or(err, fmt.Errorf("a classifier's file is not in the format %q", fileFormat))
	}
	names, _ := json.Marshal(classes) // texts: never fails
	metadata["dploda.classes"], metadata["dploda.test_mode"] = string(names), strconv.FormatBool(testMode)
	return safetensors.Encode(tensors, metadata)
}

// Open returns the classifier whose file Encode made.
func (s Spec) Open(file []byte, dev device.Device, threads int) (*Classifier, error) {
	n, err := newNet(s.Network, s.Shape, s.Classes)
	if err != nil {
		return nil, err
	}
	tensors, metadata, err := safetensors.Decode(file)
	if err != nil {
		return nil, err
	}
	if metadata["format"] != fileFormat || metadata["network"] != string(s.Network) {
		return nil, fmt.Errorf("it is no %s in the format %q", s.Network, fileFormat)
	}
	weights := make([]float32, n.gradient.Trainable())
	for _, p := range n.trained() {
		i := slices.IndexFunc(tensors, func(t safetensors.Tensor) bool { return t.Name == p.Name })
		if i < 0 || !slices.Equal(tensors[i].Dims, p.Dims) || len(tensors[i].Data) != p.Len() {
			return nil, fmt.Errorf("it has no tensor %s of the dimensions %v", p.Name, p.Dims)
		}
		copy(weights[p.Offset:], tensors[i].Data)
	}
	c, err := newClassifier(dev, n, threads)
	if err != nil {
		return nil, err
	}
	return c, c.set(weights)
}

// Encode returns the classifier's file.
func (c *Classifier) Encode() ([]byte, error) {
	return c.net.spec().Encode(c.weights)
}
