package diffusers

import (
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/format/safetensors"
)

func TestMatchSeesThroughWrappers(t *testing.T) {
	params := []device.Param{{Name: "conv_in.weight", Dims: []int{1}}, {Name: "conv_in.bias", Dims: []int{1}}}
	for names, fits := range map[[2]string]bool{
		{"_module.conv_in.weight", "_module.conv_in.bias"}:             true,
		{"ema.module.conv_in.weight", "ema.module.conv_in.bias"}:       true,
		{"model.unet.conv_in.weight", "model.unet.conv_in.bias"}:       true,
		{"student.conv_in.weight", "teacher.conv_in.bias"}:             false,
		{"_module.conv_in.weight", "_module._orig_mod.conv_in.weight"}: false,
	} {
		values, err := Match(params, []safetensors.Tensor{
			{Name: names[0], Dims: []int{1}, Data: []float32{2}}, {Name: names[1], Dims: []int{1}, Data: []float32{3}},
		})
		if fits != (err == nil) || fits && values["conv_in.bias"][0] != 3 {
			t.Errorf("%v: %v, %v", names, values, err)
		}
	}
}
