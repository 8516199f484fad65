// Package vittest writes tiny vision transformers for tests.
package vittest

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"testing"

	"github.com/dploda/dploda/internal/safetensors"
	"github.com/dploda/dploda/internal/vit"
)

// The sizes of the model.
const (
	Layers = 3
	Width  = 32
	Patch  = 14
)

// Write returns a temporary folder with a Dinov2Model of random weights. A seed gives the same bytes
// on every machine.
func Write(t testing.TB, seed int) string {
	t.Helper()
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
	layer("embeddings.patch_embeddings.projection", 3*Patch*Patch, Width, 3, Patch, Patch)
	add("embeddings.cls_token", 0, 1, 1, 1, Width)
	add("embeddings.position_embeddings", 0, 0.5, 1, 1+3*3, Width)
	for i := range Layers {
		p := fmt.Sprintf("encoder.layer.%d.", i)
		for _, name := range []string{"attention.query", "attention.key", "attention.value", "output.dense"} {
			layer(p+"attention."+name, Width, Width, Width)
		}
		layer(p+"mlp.fc1", Width, 2*Width, Width)
		layer(p+"mlp.fc2", 2*Width, Width, 2*Width)
		for _, n := range []string{"1", "2"} {
			add(p+"norm"+n+".weight", 1, 0.3, Width)
			add(p+"norm"+n+".bias", 0, 0.2, Width)
			add(p+"layer_scale"+n+".lambda1", 0.5, 0.3, Width)
		}
	}
	folder := t.TempDir()
	if err := safetensors.Write(filepath.Join(folder, vit.WeightsFile), tensors, map[string]string{"format": "pt"}); err != nil {
		t.Fatal(err)
	}
	config := fmt.Sprintf(`{"model_type": "dinov2", "num_hidden_layers": %d, "hidden_size": %d, "num_attention_heads": 2, "mlp_ratio": 2, "patch_size": %d, "image_size": %d}`,
		Layers, Width, Patch, 3*Patch)
	if err := os.WriteFile(filepath.Join(folder, vit.ConfigFile), []byte(config), 0o644); err != nil {
		t.Fatal(err)
	}
	return folder
}
