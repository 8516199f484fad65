package diffusers

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/format/safetensors"
)

// Match returns the values of a network's parameters by name. Tensors that are missing, unknown,
// of other dimensions or not finite are errors. Old names of attention's layers are accepted, and
// names of a network that was wrapped to be compiled or trained in parallel, or was a field of another module.
func Match(params []device.Param, tensors []safetensors.Tensor) (map[string][]float32, error) {
	given, prefix := map[string]safetensors.Tensor{}, outerPrefix(params, tensors)
	for _, t := range tensors {
		name := strings.TrimPrefix(modernName(t.Name), prefix)
		if _, twice := given[name]; twice {
			return nil, fmt.Errorf("it holds tensor %q twice, under two names", name)
		}
		given[name] = t
	}
	values := map[string][]float32{}
	for _, p := range params {
		t, ok := given[p.Name]
		if !ok {
			return nil, cmp.Or(otherForm(tensors), fmt.Errorf("tensor %q of dimensions %v is missing; config and weights do not belong together", p.Name, p.Dims))
		}
		if !fits(t.Dims, p) || len(t.Data) != p.Len() {
			return nil, fmt.Errorf("tensor %q has dimensions %v where the config asks for %v", t.Name, t.Dims, p.Dims)
		}
		if slices.ContainsFunc(t.Data, notFinite) {
			return nil, fmt.Errorf("tensor %q holds values that are not finite numbers: the file is damaged, or the training diverged", t.Name)
		}
		values[p.Name] = t.Data
		delete(given, p.Name)
	}
	for _, t := range tensors {
		if _, extra := given[strings.TrimPrefix(modernName(t.Name), prefix)]; extra {
			return nil, cmp.Or(otherForm(tensors), fmt.Errorf("tensor %q has no place in the network of the config", t.Name))
		}
	}
	return values, nil
}

// What to tell of weights in two other forms.
const (
	SingleFile = "a single-file checkpoint, which has no configs: load it by StableDiffusionPipeline.from_single_file, and name the folder that its save_pretrained writes"
	FuseLoRA   = "call the pipeline's fuse_lora(), unless that is done, and its unload_lora_weights(), and save it again"
)

// otherForm says why tensors do not fit their config, if their names show it.
func otherForm(tensors []safetensors.Tensor) error {
	for _, t := range tensors {
		switch {
		case strings.Contains(t.Name, ".base_layer.") || strings.Contains(t.Name, "lora"):
			return fmt.Errorf("it holds the layers of a LoRA, such as %q, and does not say whether they are fused: %s", t.Name, FuseLoRA)
		case strings.HasPrefix(t.Name, "model.diffusion_model.input_blocks."):
			return errors.New("it is " + SingleFile)
		}
	}
	return nil
}

// outerPrefix returns what stands before the name of the network's first parameter, as "unet." does in
// "unet.conv_in.weight", if all tensors begin with it.
func outerPrefix(params []device.Param, tensors []safetensors.Tensor) string {
	for _, t := range tensors {
		prefix, ok := strings.CutSuffix(modernName(t.Name), "."+params[0].Name)
		outside := func(t safetensors.Tensor) bool { return !strings.HasPrefix(modernName(t.Name), prefix+".") }
		if ok && !slices.ContainsFunc(tensors, outside) {
			return prefix + "."
		}
	}
	return ""
}

func notFinite(v float32) bool { return v-v != 0 }

// oldNames are what diffusers before 0.17 called attention's layers.
var oldNames = map[string]string{
	"query":     "to_q",
	"key":       "to_k",
	"value":     "to_v",
	"proj_attn": "to_out.0",
}

// wrappers are the parts of a name that stand for what the network, or a block of it, was
// wrapped in when it was saved: compiled, trained on several devices, or by Opacus.
var wrappers = []string{"_orig_mod", "module", "_module", "_fsdp_wrapped_module", "_checkpoint_wrapped_module"}

// modernName is a tensor's name in today's diffusers, for the network by itself.
func modernName(name string) string {
	parts := slices.DeleteFunc(strings.Split(name, "."), func(part string) bool { return slices.Contains(wrappers, part) })
	name = strings.Join(parts, ".")
	if !slices.Contains(parts, "attentions") || len(parts) < 2 {
		return name
	}
	if modern, ok := oldNames[parts[len(parts)-2]]; ok {
		parts[len(parts)-2] = modern
	}
	return strings.Join(parts, ".")
}

// fits says whether a tensor of the given dimensions can be p: the same ones,
// or a 1x1 convolution that an old checkpoint has in a linear layer's place.
func fits(dims []int, p device.Param) bool {
	if slices.Equal(dims, p.Dims) {
		return true
	}
	return strings.Contains(p.Name, ".attentions.") && len(p.Dims) == 2 && slices.Equal(dims, []int{p.Dims[0], p.Dims[1], 1, 1})
}
