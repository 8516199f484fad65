package vit

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"

	"github.com/dploda/dploda/internal/format/safetensors"
)

const randomLayers = 3

// Random is a tiny model of random weights, for audits and tests: 3 layers of 32 features, and patches
// of 14 pixels. A seed gives the same bits on every machine.
func Random(seed int) *Model {
	files := RandomFiles(seed)
	c := defaultConfig()
	_ = json.Unmarshal(files[ConfigFile], &c) // these files are sound
	tensors, _, _ := safetensors.Decode(files[WeightsFile])
	m, _ := newModel(c, tensors)
	m.Hash = fmt.Sprintf("%x", sha256.Sum256(files[WeightsFile]))
	return m
}

// RandomFiles returns the files of a folder from which Load reads the model of [Random].
func RandomFiles(seed int) map[string][]byte {
	const width, patch = 32, 14
	var tensors []safetensors.Tensor
	add := func(name string, centre, spread float64, dims ...int) {
		n := 1
		for _, d := range dims {
			n *= d
		}
		data := make([]float32, n)
		for i := range data {
			h := sha256.Sum256(fmt.Append(nil, seed, name, i))
			data[i] = float32(centre + float64(spread*float64(int16(binary.BigEndian.Uint16(h[:]))))/(1<<15))
		}
		tensors = append(tensors, safetensors.Tensor{Name: name, Dims: dims, Data: data})
	}
	layer := func(name string, in int, dims ...int) {
		add(name+".weight", 0, math.Sqrt(3/float64(in)), dims...)
		add(name+".bias", 0, 0.2, dims[0])
	}
	layer(patchLayer, 3*patch*patch, width, 3, patch, patch)
	add(classToken, 0, 1, 1, 1, width)
	add(positionTable, 0, 0.5, 1, 1+3*3, width)
	for i := range randomLayers {
		p := blockPrefix(i)
		for _, name := range []string{"attention.query", "attention.key", "attention.value", "output.dense"} {
			layer(p+"attention."+name, width, width, width)
		}
		layer(p+"mlp.fc1", width, 2*width, width)
		layer(p+"mlp.fc2", 2*width, width, 2*width)
		for _, n := range []string{"1", "2"} {
			add(p+"norm"+n+".weight", 1, 0.3, width)
			add(p+"norm"+n+".bias", 0, 0.2, width)
			add(p+"layer_scale"+n+".lambda1", 0.5, 0.3, width)
		}
	}
	weights, _ := safetensors.Encode(tensors, map[string]string{"format": "pt"}) // sizes and data agree
	return map[string][]byte{WeightsFile: weights, ConfigFile: fmt.Appendf(nil,
		`{"model_type": "dinov2", "num_hidden_layers": %d, "hidden_size": %d, "num_attention_heads": 2, "mlp_ratio": 2, "patch_size": %d, "image_size": %d}`,
		randomLayers, width, patch, 3*patch)}
}
