package encoder

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/format/safetensors"
)

// SmallCNN is the architecture of the convolutions that 'dploda features' trains.
const SmallCNN = "cnn"

// resNet is how many blocks each of a residual network's stages has, of two convolutions
// 3x3 or, as bottlenecks, of 1x1, 3x3 and 1x1 (He et al. 2015, arXiv 1512.03385, table 1).
type resNet struct {
	blocks     [4]int
	bottleneck bool
}

// resNets lists the ResNets that have the paper's layers, with the stride of a bottleneck in its 3x3 convolution. Their
// widths are read from their weights.
var resNets = map[string]resNet{
	"resnet18":         {[4]int{2, 2, 2, 2}, false},
	"resnet34":         {[4]int{3, 4, 6, 3}, false},
	"resnet26":         {[4]int{2, 2, 2, 2}, true},
	"resnet50":         {[4]int{3, 4, 6, 3}, true},
	"resnet101":        {[4]int{3, 4, 23, 3}, true},
	"resnet152":        {[4]int{3, 8, 36, 3}, true},
	"wide_resnet50_2":  {[4]int{3, 4, 6, 3}, true},
	"wide_resnet101_2": {[4]int{3, 4, 23, 3}, true},
}

// layersOf are the first stages of a ResNet, or with 0 all layers of any network.
func layersOf(architecture string, stages int) (func(*graph, device.Value) device.Value, error) {
	r, residual := resNets[architecture]
	switch {
	case stages != 0 && (!residual || stages < 0 || stages >= len(r.blocks)):
		return nil, fmt.Errorf("a ResNet can be cut after 1, 2 or 3 stages, but not %.60s after %d", architecture, stages)
	case residual:
		if stages > 0 {
			clear(r.blocks[stages:])
		}
		return r.layers, nil
	case architecture == SmallCNN:
		return smallCNN, nil
	case architecture == edges:
		return edgeLayers, nil
	}
	return nil, errOtherArchitecture(architecture)
}

func errOtherArchitecture(name string) error {
	return fmt.Errorf("dploda computes no %.60s; take one of the ResNets %s", name, strings.Join(slices.Sorted(maps.Keys(resNets)), ", "))
}

func (r resNet) layers(g *graph, x device.Value) device.Value {
	// The maximum before ReLU: the same values with a quarter of the work.
	x = g.ReLU(g.MaxPoolWide(g.conv(x, "conv1", 2)))
	for stage, blocks := range r.blocks {
		for i := range blocks {
			stride := 1
			if stage > 0 && i == 0 {
				stride = 2
			}
			x = r.block(g, x, fmt.Sprintf("layer%d.%d.", stage+1, i), stride)
		}
	}
	return x
}

func (r resNet) block(g *graph, x device.Value, name string, stride int) device.Value {
	var h device.Value
	if r.bottleneck {
		h = g.ReLU(g.conv(x, name+"conv1", 1))
		h = g.ReLU(g.conv(h, name+"conv2", stride))
		h = g.conv(h, name+"conv3", 1)
	} else {
		h = g.ReLU(g.conv(x, name+"conv1", stride))
		h = g.conv(h, name+"conv2", 1)
	}
	if stride > 1 || g.Shape(h).C != g.Shape(x).C {
		x = g.conv(x, name+"downsample", stride)
	}
	return g.ReLU(g.Add(h, x))
}

// smallCNN is three times convolution 3x3, 2x2 maximum and ReLU.
func smallCNN(g *graph, x device.Value) device.Value {
	for i := range 3 {
		x = g.ReLU(g.MaxPool2(g.conv(x, fmt.Sprintf("conv%d", i+1), 1)))
	}
	return x
}

// NewSmallCNN is the network with these weights, which takes pixels in [-1, 1].
func NewSmallCNN(trainedOn string, input device.Shape, weights []safetensors.Tensor) (*Network, error) {
	half := slices.Repeat([]float32{0.5}, input.C)
	n := &Network{Architecture: SmallCNN, Name: trainedOn, Input: input, mean: half, std: half, weights: map[string]safetensors.Tensor{}}
	for _, t := range weights {
		n.weights[t.Name] = t
	}
	return n, n.build()
}
