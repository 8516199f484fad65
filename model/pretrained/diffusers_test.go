package pretrained

import (
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/internal/testkit/unettest"
	"github.com/dploda/dploda/model/denoiser"
)

// TestAPipelineMadeElsewhere takes a folder that tools/golden_base.py made with
// diffusers as a base.
func TestAPipelineMadeElsewhere(t *testing.T) {
	agreesWithDiffusers(t, filepath.Join("testdata", "elsewhere"), "testdata/elsewhere/golden.safetensors")
}

// TestSavedInOtherWays takes what tools/golden_saved.py made with diffusers and torch: a moving
// average and a compiled network are the network.
func TestSavedInOtherWays(t *testing.T) {
	folder := filepath.Join("testdata", "saved")
	averaged, err := Load(filepath.Join(folder, "averaged"))
	if err != nil {
		t.Fatal(err)
	}
	compiled, err := Load(filepath.Join(folder, "compiled"))
	if err != nil {
		t.Fatal(err)
	}
	if averaged.Hash != compiled.Hash {
		t.Error("the same weights are two bases")
	}
}

// TestAPublishedModel takes the first public diffusion model of photographs, whose
// files have the names and settings of diffusers' first version.
func TestAPublishedModel(t *testing.T) {
	testtier.Need(t, "runs a network of 36 million parameters")
	const name = "ddpm-cifar10-32"
	models := os.Getenv("DPLODA_MODELS")
	if models == "" {
		t.Skipf("set DPLODA_MODELS to a folder that holds %s to run this test; docs/bases.md says how to get it", name)
	}
	agreesWithDiffusers(t, filepath.Join(models, name), "testdata/published/"+name+".safetensors")
}

// TestPipelinesMadeNow is the same for folders that diffusers makes here.
func TestPipelinesMadeNow(t *testing.T) {
	python := os.Getenv("DPLODA_PYTHON")
	if python == "" {
		t.Skip("set DPLODA_PYTHON to a Python with diffusers, torch and safetensors to run this test")
	}
	names, out := []string{"elsewhere", "classes", "levels"}, t.TempDir()
	cmd := exec.Command(python, append([]string{filepath.Join("..", "..", "tools", "golden_base.py"), out}, names...)...)
	cmd.Env = append(os.Environ(), "OMP_NUM_THREADS=1")
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			agreesWithDiffusers(t, filepath.Join(out, name), filepath.Join(out, name, "golden.safetensors"))
		})
	}
}

// agreesWithDiffusers holds the predictions of a folder's base and its noise to a
// golden file.
func agreesWithDiffusers(t *testing.T, folder, goldenFile string) {
	base, err := Load(folder)
	if err != nil {
		t.Fatal(err)
	}
	golden := unettest.Read(t, goldenFile)
	p := unettest.Compile(t, base.Config, device.NoGradient, func(b *device.Builder) (*denoiser.Net, error) {
		return denoiser.Build(b, base.Config, denoiser.Options{})
	})
	if err := base.SetParams(p.Exe, p.List); err != nil {
		t.Fatal(err)
	}
	s := p.Run(t, golden, golden)
	for n := range unettest.Lanes {
		unettest.Close(t, fmt.Sprintf("prediction %d", n), p.Prediction(t, s, n), golden.Example(t, "prediction", n))
	}
	tables, times, err := base.Schedule()
	if err != nil {
		t.Fatal(err)
	}
	if len(times) != tables.Timesteps() {
		t.Errorf("%d time inputs for %d timesteps", len(times), tables.Timesteps())
	}
	for i, step := range golden["steps"].Data {
		got, want := tables.AlphaBar[int(step)], float64(golden["alpha_bar"].Data[i])
		if math.Abs(got-want) > 1e-6 { // diffusers multiplies in float32
			t.Errorf("ᾱ at %g is %v, diffusers has %v", step, got, want)
		}
	}
}
