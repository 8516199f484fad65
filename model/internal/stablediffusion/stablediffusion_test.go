package stablediffusion_test

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/cuda"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/internal/stablediffusion"
)

// pipeline/sampling compares what the network computes with diffusers.

// TestSizesOfThePublishedNetworks has diffusers' counts of parameters, and PEFT's for rank 4.
func TestSizesOfThePublishedNetworks(t *testing.T) {
	for version, want := range map[string][2]int{"1.5": {859_520_964, 797_184}, "2.1": {865_910_724, 829_952}} {
		c := published(t, version, 512)
		params, err := denoiser.Parameters(c)
		must(t, err)
		var got [2]int
		for _, p := range params {
			got[0] += p.Len()
		}
		got[1], err = adapter.Spec{Kind: adapter.LoRA, Rank: 4, Alpha: 4, Targets: []string{adapter.TargetAttention}, Classes: 2}.Dim(c)
		if must(t, err); got != want {
			t.Errorf("%s has %d parameters and %d in adapters, not %v", version, got[0], got[1], want)
		}
		content, err := json.Marshal(c)
		must(t, err)
		again, _, err := stablediffusion.Parse(content)
		must(t, err)
		if second, _ := json.Marshal(again); string(second) != string(content) {
			t.Errorf("%s was written as\n%s and then as\n%s", version, content, second)
		}
	}
}

func TestConfigsThatAreRefused(t *testing.T) {
	content, err := os.ReadFile("testdata/1.5.json")
	must(t, err)
	for change, want := range map[string]string{
		`"addition_embed_type": "text_time"`:     "not Stable Diffusion XL",
		`"sample_size": 60`:                      "multiples of 8",
		`"attention_head_dim": 7`:                "attention_head_dim is 7",
		`"attention_head_dim": [8, 8]`:           "as many entries",
		`"layers_per_block": null`:               "layers_per_block is 0",
		`"block_out_channels": []`:               "the length of block_out_channels is 0",
		`"norm_num_groups": 48`:                  "norm_num_groups is 48",
		`"up_block_types": ["A", "B", "C", "D"]`: `up_block_types holds "D"`,
	} {
		_, _, err := stablediffusion.Parse([]byte(strings.Replace(string(content), "}", ","+change+"}", 1)))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("with %s: %v, want %q", change, err, want)
		}
	}
}

// TestItFits plans the memory of LoDA on all convolutions and all attention, without allocating it.
func TestItFits(t *testing.T) {
	testtier.Need(t, "plans the true size")
	spec := adapter.Spec{Kind: adapter.LoDA, Rank: 4, Alpha: 4, Nonlinearity: adapter.SiLU, Targets: []string{adapter.TargetConv, adapter.TargetAttention}, Classes: 2}
	list, err := task.TrainList(published(t, "1.5", 512), spec, device.PerExample)
	must(t, err)
	onGPU, err := cuda.LeastMemory(list, cuda.Options{Precision: cuda.BFloat16, Lanes: 256})
	must(t, err)
	list, err = task.TrainList(published(t, "1.5", 256), spec, device.PerExample)
	must(t, err)
	exe, err := cpu.New().Compile(list)
	must(t, err)
	const pipeline = 4.3e9 // the weights of U-Net, text encoder and autoencoder
	m := exe.Memory()
	onProcessor := pipeline + m.Weights + int64(m.Streams(64))*(m.ArenaPerStream+m.GradientPerStream)
	t.Logf("a GPU at 512 pixels: %d MB; a processor at 256: %d MB", onGPU/1e6, onProcessor/1e6)
	if onGPU > 22e9 || onProcessor*3/2 > 16e9 { // Go's heap grows by half
		t.Error("that is too much")
	}
}
