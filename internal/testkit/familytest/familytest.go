// Package familytest has small networks of the families of denoisers that no shipped base has.
package familytest

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/pretrained"
)

// Configs take grey images of 8x8 pixels, have five classes, and between them all blocks that DDPM's network lacks.
var Configs = map[string]string{
	"ADM": `{"sample_size": 8, "in_channels": 1, "out_channels": 2, "block_out_channels": [8, 16], "layers_per_block": 1, "norm_num_groups": 4,
		"down_block_types": ["ResnetDownsampleBlock2D", "DownBlock2D"], "up_block_types": ["ResnetUpsampleBlock2D", "UpBlock2D"],
		"resnet_time_scale_shift": "scale_shift", "num_class_embeds": 5}`,
	"MONAI": `{"_class_name": "DiffusionModelUNet", "sample_size": 8, "unit_range": true, "in_channels": 1, "out_channels": 1, "channels": [8, 16],
		"num_res_blocks": [1, 1], "attention_levels": [false, false], "num_head_channels": [0, 8], "norm_num_groups": 4, "use_combined_linear": true,
		"num_class_embeds": 5}`,
}

// StableDiffusion is the folder of a pipeline with random weights, for colour images of 8x8 pixels.
// pipeline/sampling/testdata/stable_diffusion.py wrote it.
func StableDiffusion(t testing.TB) string {
	t.Helper()
	folder, err := os.Getwd()
	for err == nil && !disk.Exists(folder, "go.mod") && folder != filepath.Dir(folder) {
		folder = filepath.Dir(folder)
	}
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(folder, "model", "pretrained", "testdata", "prompted", "base")
}

// Untrained returns the network of one of Configs, with random weights.
func Untrained(t testing.TB, family string) *denoiser.Base {
	t.Helper()
	c, _, err := pretrained.ParseConfig([]byte(Configs[family]))
	if err != nil {
		t.Fatal(err)
	}
	base, err := denoiser.NewBase(c, draws.New(draws.SeedKey(1, family)))
	if err != nil {
		t.Fatal(err)
	}
	return base
}
