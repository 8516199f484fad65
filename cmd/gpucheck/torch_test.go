package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// sameGradients gives both of PyTorch's ways the same weights and images.
const sameGradients = `
import copy, torch, torch_compiled as compiled, torch_peer as peer, torch_unet

peer.UNet2DModel = torch_unet.UNet
torch.set_default_dtype(torch.float64)
torch.Tensor.float = lambda x: x
for padding in 0, 1:
    config = dict(
        in_channels=2, out_channels=2, sample_size=4, num_class_embeds=3, time_embedding_dim=None, add_attention=True, block_out_channels=[4, 8],
        layers_per_block=1, downsample_padding=padding, attention_head_dim=4, norm_num_groups=2, norm_eps=1e-5, flip_sin_to_cos=True, freq_shift=0,
        down_block_types=["Down", "Attn"], up_block_types=["Attn", "Up"],
    )
    model, batch = peer.adapted(config, 2, "channels_last"), peer.Batch(config, 3, 2, "channels_last")
    other = copy.deepcopy(model)
    compiled.replace(other, peer.Adapted, lambda layer: compiled.Repeated(layer, batch.examples))
    compiled.replace(other, torch.nn.GroupNorm, compiled.ChannelsLastNorm)
    got, want = (
        torch.cat([g.flatten(1) for g in gradients], 1).sort().values
        for gradients in (compiled.gradients(other, batch), peer.by_vmap(model, batch).values())
    )
    torch.testing.assert_close(got, want)
    assert not torch.allclose(want[0], want[1])
`

// TestPyTorchsCompiledWayHasEachExamplesGradient compares it with torch.func's. It orders the weights in its own way, so
// each example's numbers are sorted.
func TestPyTorchsCompiledWayHasEachExamplesGradient(t *testing.T) {
	python := os.Getenv("DPLODA_PYTHON")
	if python == "" {
		t.Skip("set DPLODA_PYTHON to a Python with torch to run this test")
	}
	if out, err := exec.Command(python, "-c", sameGradients).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestWithoutTorch: what was not compared has not passed.
func TestWithoutTorch(t *testing.T) {
	o := &options{small: true, python: filepath.Join(t.TempDir(), "none")}
	s := &testbed{options: o}
	for _, c := range torchChecks(o) {
		if r := c.do(s); !r.NotRun || r.Error != "" {
			t.Errorf("%+v", r)
		}
	}
}

// TestPythonDies: what ends a process of PyTorch fails its check, with its last words.
func TestPythonDies(t *testing.T) {
	python := filepath.Join(t.TempDir(), "python")
	if err := os.WriteFile(python, []byte(`#!/bin/sh
echo '{"torch":"2"}'
read task
echo too little memory >&2
`), 0o755); err != nil {
		t.Fatal(err)
	}
	o := &options{small: true, python: python}
	s := &testbed{options: o, made: map[string]*trained{}}
	for _, c := range torchChecks(o)[:2] {
		if _, _, err := c.run(s); err == nil || !strings.HasSuffix(err.Error(), "too little memory") {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}
