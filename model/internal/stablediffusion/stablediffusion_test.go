package stablediffusion_test

import (
	"encoding/json"
	"os"
	"runtime"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/cuda"
	"github.com/dploda/dploda/internal/device/cuda/simulation"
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

// TestItFitsAGPUOf8GB at 512 pixels, with the lanes and streams that a worker takes there. The simulated GPU counts
// what is allocated.
func TestItFitsAGPUOf8GB(t *testing.T) {
	const free = 7_400_000_000 // beside the driver and a desktop
	for _, targets := range [][]string{{adapter.TargetAttention}, {adapter.TargetConv, adapter.TargetAttention}} {
		spec := adapter.Spec{Kind: adapter.LoDA, Rank: 4, Alpha: 4, Nonlinearity: adapter.SiLU, Targets: targets, Classes: 2}
		list, err := task.TrainList(published(t, "1.5", 512), spec, device.PerExample)
		must(t, err)
		for _, precision := range []cuda.Precision{cuda.BFloat16, cuda.SIMT} {
			gpu, err := cuda.New(simulation.Machine{Cards: 1, Memory: free}.Driver(), cuda.Options{Precision: precision, Lanes: 256})
			must(t, err)
			dev := device.Within(gpu, list)
			exe, err := dev.Compile(list)
			must(t, err)
			var streams []device.Stream
			for range exe.Memory().MostStreams {
				s, err := exe.NewStream()
				must(t, err)
				streams = append(streams, s)
			}
			least, err := cuda.LeastMemory(list, precision)
			must(t, err)
			taken := free - gpu.(device.Bounded).Free()
			t.Logf("%v in %s: at least %d MB, of which weights %d; takes %d with %d streams of %d lanes", targets, precision, least/1e6, exe.Memory().Weights/1e6, taken/1e6, len(streams), dev.Lanes())
			if taken < least || exe.Memory().Weights > 3.7e9 { // 860 million weights of 4 bytes
				t.Error("that is less than the least, or has weights twice")
			}
			runtime.KeepAlive(streams)
			device.Close(exe)
		}
	}
}

// TestItFitsAProcessor plans the memory of LoDA on all convolutions and all attention at 256 pixels, without allocating it.
func TestItFitsAProcessor(t *testing.T) {
	testtier.Need(t, "plans the true size")
	spec := adapter.Spec{Kind: adapter.LoDA, Rank: 4, Alpha: 4, Nonlinearity: adapter.SiLU, Targets: []string{adapter.TargetConv, adapter.TargetAttention}, Classes: 2}
	list, err := task.TrainList(published(t, "1.5", 256), spec, device.PerExample)
	must(t, err)
	exe, err := cpu.New().Compile(list)
	must(t, err)
	const pipeline = 4.3e9 // the weights of U-Net, text encoder and autoencoder
	m := exe.Memory()
	onProcessor := pipeline + m.Weights + int64(m.Streams(64))*(m.ArenaPerStream+m.GradientPerStream)
	t.Logf("%d MB", onProcessor/1e6)
	if onProcessor*3/2 > 16e9 { // Go's heap grows by half
		t.Error("that is too much")
	}
}
