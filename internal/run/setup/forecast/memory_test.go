package forecast

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/device/cuda"
	"github.com/dploda/dploda/internal/device/cuda/simulation"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/dpsgd"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/testkit/familytest"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

func TestMemoryCountsTheGuidesCacheAndItsGarbage(t *testing.T) {
	memory := func(text string) int64 {
		spec, err := config.ParseRun("run.yaml", []byte("base: builtin:demo\nworkers: {count: 2}\n"+text), nil)
		if err != nil {
			t.Fatal(err)
		}
		r, err := runplan.Load(spec, spec.Base)
		if err != nil {
			t.Fatal(err)
		}
		bytes, err := Memory(r, nil)
		if err != nil {
			t.Fatal(err)
		}
		return bytes
	}
	// An image has about 7,400 features of one byte. Units may have any number of images.
	for units, cache := range map[string]int64{"": 2 * 10_000 * 7400, ", units: units.csv": 2 * phase.CacheBytes} {
		want := cache * 3 / 2
		data := "data: {kind: idx, public: true, class_names: [a, b], nominal_size: 10000" + units + "}\n"
		if got := memory(data+"guide: {format: 6}") - memory(data); got < want || got > want+want/10 {
			t.Errorf("%sthe guide adds %d bytes, want %d", data, got, want)
		}
	}
}

// The card that plan says is enough takes a worker's task, with the micro-batch that it says.
func TestTheGPUsMemoryIsWhatAWorkerNeeds(t *testing.T) {
	defer choice.Use(choice.Process())
	spec, err := config.ParseRun("run.yaml", []byte("base: builtin:demo\nworkers: {count: 1, threads: 2}\nfinetune: {batch: 512}\n"+
		"data: {kind: idx, public: true, class_names: [a, b], nominal_size: 10000}\n"), nil)
	if err != nil {
		t.Fatal(err)
	}
	r, err := runplan.Load(spec, spec.Base)
	if err != nil {
		t.Fatal(err)
	}
	on := func(memory int64) (least int64, text string, lanes int, err error) {
		gpu, err := cuda.New(simulation.Machine{Cards: 1, Memory: memory}.Driver(), cuda.Options{Precision: cuda.SIMT, Lanes: 256})
		if err != nil {
			t.Fatal(err)
		}
		choice.Use(&choice.Device{Device: gpu})
		least, text, planned := GPUMemory(r)
		task, _, err := r.StartTraining(r.PublicWorker(WorkData(r.Base.Codec().Image, r.Classes), gpu, 2))
		if err == nil {
			lanes = task.(*dpsgd.Task).Lanes
		}
		return least, text, lanes, errors.Join(planned, err)
	}
	least, text, lanes, err := on(8e9)
	if err != nil || lanes < 128 || !strings.HasSuffix(text, fmt.Sprintf("micro-batches of %d", lanes)) {
		t.Errorf("%d lanes, %v: %s", lanes, err, text)
	}
	if _, text, lanes, err = on(least + least/20); err != nil || lanes != 8 || !strings.HasSuffix(text, "micro-batches of 8") {
		t.Errorf("%d lanes, %v: %s", lanes, err, text)
	}
	if _, _, _, err = on(least - least/20); !errors.Is(err, device.ErrNoRoom) {
		t.Errorf("with less than the least: %v", err)
	}
}

// plannedMemory is of a run on a text-to-image base, with one thread.
func plannedMemory(t *testing.T, base string, side int, keys string) (*runplan.Plan, *Latents, int64) {
	t.Helper()
	spec, err := config.ParseRun("run.yaml", fmt.Appendf(nil, `
data: {kind: idx, public: true, class_names: [a, b], nominal_size: 1000, transform: {channels: rgb, resize: [%[2]d, %[2]d]}}
base: %[1]s
image: [3, %[2]d, %[2]d]
evaluate: {classifiers: []}
workers: {count: 1, threads: 1}
%[3]s`, base, side, keys), nil)
	if err != nil {
		t.Fatal(err)
	}
	r, err := runplan.Resolve(spec)
	if err != nil {
		t.Fatal(err)
	}
	l, err := LatentsOf(r)
	if err != nil {
		t.Fatal(err)
	}
	bytes, err := Memory(r, l)
	if err != nil {
		t.Fatal(err)
	}
	return r, l, bytes
}

// The sampler has a second network where the adapters are off at some timesteps.
func TestMemoryCountsTheNetworksBesideTheDecoder(t *testing.T) {
	for keys, networks := range map[string]int64{"": 1, "finetune: {time_range: [0, 0.5]}": 2} {
		r, l, _ := plannedMemory(t, familytest.StableDiffusion(t), 32, keys)
		g, err := r.Untrained(choice.Current(), 1)
		if err != nil {
			t.Fatal(err)
		}
		exe, err := g.Network()
		if err != nil {
			t.Fatal(err)
		}
		l.DecoderBytes = 12e9
		sampling, err := Memory(r, l)
		l.EncoderBytes, l.DecoderBytes = l.DecoderBytes, 0
		encoding, err2 := Memory(r, l)
		want := withGarbage(networks*exe.Memory().ArenaPerStream) * 3 / 4 // without adapters it is a little smaller
		if err := errors.Join(err, err2); err != nil || sampling-encoding < want {
			t.Errorf("%q: sampling takes %d bytes beside the decoder, want %d or more; %v", keys, sampling-encoding, want, err)
		}
	}
}

// Stable Diffusion's autoencoder decodes 512 pixels in one piece, which takes far more than training a small U-Net does.
func TestMemoryCountsTheUntiledDecoder(t *testing.T) {
	testtier.Need(t, "plans the true size")
	published := filepath.Join(os.Getenv("DPLODA_MODELS"), "sd-vae-ft-mse")
	if _, err := os.Stat(published); err != nil {
		t.Skip("set DPLODA_MODELS to a folder that holds sd-vae-ft-mse to run this test")
	}
	base := t.TempDir()
	vae := filepath.Join(base, "vae")
	if err := errors.Join(os.CopyFS(base, os.DirFS(familytest.StableDiffusion(t))), os.RemoveAll(vae), os.Symlink(published, vae)); err != nil {
		t.Fatal(err)
	}
	_, l, got := plannedMemory(t, base, 512, "")
	t.Logf("the decoder takes %d MB of %d MB", l.DecoderBytes/1e6, got/1e6)
	if l.DecoderBytes < 10e9 || got < withGarbage(l.DecoderBytes) {
		t.Error("that is too little")
	}
}
