package unet

import (
	"slices"
	"testing"

	"gorgonia.org/tensor"

	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/model/denoiser"
)

// TestDenseIsTheBase: what is written to a tensor is the base's weight, and a base made of all
// tensors, one of them transposed and back, is the same.
func TestDenseIsTheBase(t *testing.T) {
	c, _, err := ParseConfig([]byte(`{"sample_size": 8, "block_out_channels": [8], "norm_num_groups": 4,
		"down_block_types": ["DownBlock2D"], "up_block_types": ["UpBlock2D"], "add_attention": false}`))
	if err != nil {
		t.Fatal(err)
	}
	b, err := denoiser.NewBase(c, draws.New(draws.SeedKey(1, "dense")))
	if err != nil {
		t.Fatal(err)
	}
	const name = "time_embedding.linear_1.weight" // [32, 8]
	if err := b.Dense(name).SetAt(float32(0.5), 1, 2); err != nil || b.Tensor(name)[8+2] != 0.5 {
		t.Errorf("a weight that was set to 0.5 is %v: %v", b.Tensor(name)[8+2], err)
	}
	if b.Dense("nothing") != nil {
		t.Error("a tensor that the base does not have")
	}

	weights := map[string]*tensor.Dense{}
	for _, p := range b.Parameters() {
		weights[p.Name] = b.Dense(p.Name)
	}
	turned := weights[name].Clone().(*tensor.Dense)
	if err := turned.T(); err != nil {
		t.Fatal(err)
	}
	if err := turned.Transpose(); err != nil { // [8, 32] in memory
		t.Fatal(err)
	}
	weights[name] = turned
	if _, err := FromDense(c, weights); err == nil {
		t.Error("a transposed weight was accepted")
	}
	if err := turned.T(); err != nil {
		t.Fatal(err)
	}
	again, err := FromDense(c, weights)
	if err != nil || !slices.Equal(again.Flat(), b.Flat()) {
		t.Errorf("the base of the base's tensors is another one: %v", err)
	}
}
