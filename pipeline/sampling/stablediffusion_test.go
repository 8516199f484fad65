package sampling

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"testing"

	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/model/adapter"
)

// promptedCheck is what stable_diffusion.py asks for. The first three prompts are the classes'.
type promptedCheck struct {
	Prompts []string
	Steps   int
	large   bool
}

// TestStableDiffusionEqualsDiffusers compares, on random weights: tokens, embedded prompts, the prediction, each example's gradient,
// and guided images with LoRA by load_lora_weights and by PEFT, and with LoRA and LoDA by the share's pipeline.
// DPLODA_STABLE_DIFFUSION=1.5 or 2.1 takes that size in place of three small ones, and needs 13 GB of memory.
func TestStableDiffusionEqualsDiffusers(t *testing.T) {
	python := os.Getenv("DPLODA_PYTHON")
	if python == "" {
		t.Skip("set DPLODA_PYTHON to a Python with diffusers, transformers and PEFT to run this test")
	}
	root, version, log := t.TempDir(), os.Getenv("DPLODA_STABLE_DIFFUSION"), new(bytes.Buffer)
	cmd := exec.CommandContext(t.Context(), python, filepath.Join("testdata", "stable_diffusion.py"), root, version)
	cmd.Env, cmd.Stderr = append(os.Environ(), "OMP_NUM_THREADS=1", "HF_HOME="+t.TempDir(), "HF_HUB_OFFLINE=1"), log
	in, err := cmd.StdinPipe()
	must(t, err)
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	c := promptedCheck{large: version != ""}
	if err := json.NewDecoder(out).Decode(&c); err != nil {
		t.Fatalf("%v\n%s", cmd.Wait(), log)
	}
	bases, err := filepath.Glob(filepath.Join(root, "*", "base"))
	must(t, err)
	for _, base := range bases {
		c.write(t, base, "loda", adapter.Spec{Kind: adapter.LoDA, Nonlinearity: adapter.SiLU, Targets: []string{"all"}})
		debug.FreeOSMemory()
		c.write(t, base, "lora", adapter.Spec{Kind: adapter.LoRA, Targets: []string{"conv", "attention"}})
		debug.FreeOSMemory()
	}
	_, err = io.WriteString(in, "\n")
	must(t, err)
	if err := cmd.Wait(); err != nil {
		t.Fatalf("%v\n%s", err, log)
	}
	t.Log(log)
}

// write puts what an adapter makes of a base into a folder beside it.
func (c promptedCheck) write(t *testing.T, base, name string, spec adapter.Spec) {
	spec.Rank, spec.Alpha, spec.Classes, spec.Prompts = 2, 3, 3, c.Prompts[:3]
	r, folder := shareOn(t, base, spec, false), filepath.Join(base, "..", name)
	must(t, os.MkdirAll(folder, 0o755))
	if spec.Kind == adapter.LoDA {
		must(t, safetensors.Write(filepath.Join(base, "..", "text.safetensors"), c.text(t, r), nil))
		must(t, r.adapter.Save(filepath.Join(folder, AdapterFile)))
		check := newCheck(r.base, r.adapter, r.times)
		must(t, check.predict(r.base, r.adapter))
		debug.FreeOSMemory()
		must(t, safetensors.Write(filepath.Join(folder, "gradients.safetensors"), append(check.tensors(r.base.Layout()), gradientsOfCheck(t, r)...), nil))
	} else {
		_, err := Export(t.Context(), ExportOptions{Files: r.files, Format: ExportPEFT, Out: filepath.Join(folder, "peft")}, nil)
		must(t, err)
		debug.FreeOSMemory()
	}
	if !c.large {
		_, err := Export(t.Context(), ExportOptions{Files: r.files, Format: ExportDiffusers, Out: filepath.Join(folder, "pipeline")}, nil)
		must(t, err)
	} else if spec.Kind == adapter.LoDA {
		return
	}
	images, err := sampled(&sampler.Generator{
		Base: r.base, Adapter: r.adapter, Classes: []string{"a", "b", "c"}, Times: r.times,
		Settings: config.Sample{Sampler: "ddim", Steps: c.Steps, Guidance: 1}, Threads: 2, Device: deviceFor(nil),
	})
	must(t, err)
	must(t, safetensors.Write(filepath.Join(folder, "images.safetensors"), images, nil))
}

func (c promptedCheck) text(t *testing.T, r *released) []safetensors.Tensor {
	e := r.base.TextEncoder()
	tokens, width := e.Shape()
	var ids []float32
	for _, prompt := range c.Prompts {
		for _, id := range e.Tokens(prompt) {
			ids = append(ids, float32(id))
		}
	}
	states, err := r.base.PromptRows(r.adapter.Spec.Prompts)
	must(t, err)
	return []safetensors.Tensor{{Name: "ids", Dims: []int{len(c.Prompts), tokens}, Data: ids}, {Name: "states", Dims: []int{4, tokens, width}, Data: states}}
}
