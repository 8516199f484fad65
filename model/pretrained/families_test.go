package pretrained

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOtherModelsAreRefusedByName(t *testing.T) {
	const monai = `{"_class_name": "DiffusionModelUNet", "sample_size": 8, "in_channels": 1, "out_channels": 1, "channels": [32, 32],
		"num_res_blocks": [1, 1], "attention_levels": [false, false], "num_head_channels": [0, 8]`
	for _, c := range []struct{ file, content, want string }{
		{PipelineIndex, `{"_class_name": "DiTPipeline", "transformer": ["diffusers", "DiTTransformer2DModel"]}`, `"DiTTransformer2DModel", a diffusion transformer`},
		{PipelineIndex, `{"_class_name": "StableCascadeDecoderPipeline", "decoder": ["diffusers", "StableCascadeUNet"]}`, `a "StableCascadeDecoderPipeline" without a unet/`},
		{"config.json", `{"_class_name": "FluxTransformer2DModel"}`, `"FluxTransformer2DModel", a diffusion transformer`},
		{"config.json", `{"_class_name": "UNet3DConditionModel"}`, `"UNet3DConditionModel"; dploda supports DiffusionModelUNet, UNet2D`},
		{"config.json", monai + `, "spatial_dims": 3}`, "spatial_dims is 3"},
		{"config.json", monai + `, "with_conditioning": true}`, "with_conditioning is true"},
		{"config.json", monai + `, "num_head_channels": [0, 0]}`, "num_head_channels holds 0"},
		{"config.json", monai + `, "num_res_blocks": [1]}`, "must have 2 entries"},
		{"config.json", monai + `, "channels": []}`, "the length of channels has 0"},
		{"config.json", monai + `, "sample_size": 7}`, "multiples of 2"},
	} {
		folder := t.TempDir()
		if err := os.WriteFile(filepath.Join(folder, c.file), []byte(c.content), 0o644); err != nil {
			t.Fatal(err)
		}
		if _, err := Load(folder); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %s", c.content, err, c.want)
		}
	}
}
