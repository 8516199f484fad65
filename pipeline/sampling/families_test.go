package sampling

import (
	"bufio"
	"bytes"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/pretrained"
)

// TestFamiliesEqualDiffusersAndMONAI compares ADM and MONAI's networks with their originals, on random weights: the prediction,
// each example's gradient, whole images, LoRA in PEFT, and both kinds of adapter in the share's pipeline.
func TestFamiliesEqualDiffusersAndMONAI(t *testing.T) {
	python := os.Getenv("DPLODA_PYTHON")
	if python == "" {
		t.Skip("set DPLODA_PYTHON to a Python with diffusers, MONAI, PEFT and pytest to run this test")
	}
	root, log := t.TempDir(), new(bytes.Buffer)
	cmd := exec.CommandContext(t.Context(), python, filepath.Join("testdata", "families.py"), root)
	cmd.Env = append(os.Environ(), "OMP_NUM_THREADS=1", "HF_HOME="+t.TempDir(), "HF_HUB_OFFLINE=1", "PYTHONPATH="+filepath.Join("..", "..", "python", "src"))
	cmd.Stderr = log
	in, err := cmd.StdinPipe()
	must(t, err)
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		t.Fatalf("%v\n%s", cmd.Wait(), log)
	}
	bases, err := filepath.Glob(filepath.Join(root, "*", "base"))
	must(t, err)
	for _, base := range bases {
		exportAll(t, base)
	}
	_, err = io.WriteString(in, "\n")
	must(t, err)
	if err := cmd.Wait(); err != nil {
		t.Fatalf("%v\n%s", err, log)
	}
}

// exportAll writes beside a base what families.py compares.
func exportAll(t *testing.T, base string) {
	at := func(names ...string) string { return filepath.Join(append([]string{base, ".."}, names...)...) }
	to := func(format string, files SharedFiles, names ...string) {
		must(t, os.MkdirAll(filepath.Dir(at(names...)), 0o755))
		_, err := Export(t.Context(), ExportOptions{Files: files, Format: format, Out: at(names...)}, nil)
		must(t, err)
	}
	spec := adapter.Spec{Kind: adapter.LoDA, Rank: 2, Alpha: 3, Nonlinearity: adapter.SiLU, Targets: []string{"conv", "attention", "time"}, Classes: 3}
	loda := shareOn(t, base, spec, false)
	spec.Kind, spec.Nonlinearity = adapter.LoRA, adapter.Identity
	lora := shareOn(t, base, spec, false)
	spec.Kind = adapter.LoDA // merged as LoRA is, and for some timesteps only
	linear := shareOn(t, base, spec, false)
	to(ExportCheck, SharedFiles{Base: base}, "check")
	for name, r := range map[string]*released{"loda": loda, "lora": lora, "linear": linear} {
		to(ExportCheck, r.files, name, "check")
		to(ExportDiffusers, r.files, name, "pipeline")
	}
	to(ExportPEFT, lora.files, "lora", "peft")
	must(t, safetensors.Write(at("drawn.safetensors"), drawnAndEncoded(t, loda.base), nil))
	must(t, safetensors.Write(at("loda", "gradients.safetensors"), gradientsOfCheck(t, loda), nil))
}

// drawnAndEncoded are a base's own images, with their latents if it has an autoencoder.
func drawnAndEncoded(t *testing.T, b *pretrained.Base) []safetensors.Tensor {
	g := &sampler.Generator{Base: b, Classes: make([]string, max(1, b.PublicClasses())), Settings: config.Sample{Sampler: "ddim", Steps: checkSteps}, Threads: 1, Device: deviceFor(nil)}
	tensors, err := sampled(g)
	must(t, err)
	if b.Autoencoder == nil {
		return tensors
	}
	images, err := g.Sample(t.Context(), checkExamples)
	must(t, err)
	e, err := b.Autoencoder.Encoder(g.Device, 1, b.Codec().Image)
	must(t, err)
	latents, err := e.Encode(t.Context(), images, slices.Collect(sampler.Range(0, checkExamples)))
	must(t, err)
	return append(tensors, safetensors.Tensor{Name: "latents", Dims: []int{checkExamples, e.Shape.C, e.Shape.H, e.Shape.W}, Data: slices.Concat(latents...)})
}

// gradientsOfCheck returns the gradients of each example of a run's check, whose target is its own sample.
func gradientsOfCheck(t *testing.T, r *released) (tensors []safetensors.Tensor) {
	list, err := task.TrainList(r.base.Config, r.adapter.Spec, device.PerExample)
	must(t, err)
	exe, err := deviceFor(nil).Compile(list)
	must(t, err)
	must(t, r.adapter.SetParams(exe, list, r.base.Base))
	s, err := exe.NewStream()
	must(t, err)
	c, times := newCheck(r.base, r.adapter, r.times), r.base.Config.TimeTable(r.base.Traits.Timesteps)
	for i, sample := range slices.Collect(slices.Chunk(c.sample, len(c.sample)/checkExamples)) {
		must(t, s.SetInput(diffusion.SampleInput, i, sample))
		must(t, s.SetInput(task.TargetInput, i, sample))
		must(t, s.SetInput(task.WeightInput, i, []float32{1}))
		must(t, s.SetInput(diffusion.TimeInput, i, times[int(c.timestep[i])]))
		must(t, s.SetIndex(diffusion.ClassIndex, i, int(c.label[i])))
	}
	must(t, s.Run())
	for _, p := range r.adapter.Parameters() {
		tensors = append(tensors, safetensors.Tensor{Name: p.Name, Dims: append([]int{checkExamples}, p.Dims...)})
	}
	flat := make([]float32, list.Trainable())
	for i := range checkExamples {
		must(t, s.Gradient(i, flat))
		for k, p := range r.adapter.Parameters() {
			tensors[k].Data = append(tensors[k].Data, flat[p.Offset:][:p.Len()]...)
		}
	}
	return tensors
}
