//go:build cuda && linux

package main

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"image"
	"image/color"
	"image/png"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/device/conformance"
	"github.com/dploda/dploda/internal/device/cuda/emulation"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/run/runner"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/unet"
	"github.com/dploda/dploda/pipeline/results"
)

const (
	stripesSide = 8
	// The tolerances are distances of a GPU's results in float32 from the processor's, relative to their norms.
	statisticsTolerance = 1e-3
	// The pilot is steered, and so magnifies the last bits of the sums in what it denoises.
	pilotTolerance = 0.1
	// Steering follows signs and extremes. On the processor alone, a change of 1e-5 in the guide can move images by 0.08.
	imagesTolerance = 0.3
)

// TestADefaultRunOnAGPU takes the config that init writes, shortened, through the emulation
// and through the processor. The test seed gives both the same samples and noise.
func TestADefaultRunOnAGPU(t *testing.T) {
	emulate(t)
	path, out := stripesConfig(t, 24, 32), filepath.Join(t.TempDir(), "gpu")
	want := runWithAGPUsNoise(t, path)
	var report results.Report
	check(t, json.Unmarshal([]byte(succeed(t, "run", path, "--out", out, "--device", "cuda:0,batch=16,precision=f32-simt", "--test-seed", "1", "--json")), &report))
	t.Logf("%s: %v", report.Device, report.Seconds)
	if !strings.Contains(report.Device, "cuda-") || report.Steps != 3 || report.ClassifierAccuracy == nil || strings.Contains(report.Phases["guide"].Summary, "chance") {
		t.Errorf("%d steps on %s, accuracy %v. %s", report.Steps, report.Device, report.ClassifierAccuracy, report.Phases["guide"].Summary)
	}
	got := filepath.Join(out, "share")
	gotSums, wantSums := guideSums(t, got), guideSums(t, want)
	if len(gotSums) != 24 || len(wantSums) != 24 {
		t.Fatalf("the guides have %d and %d sums, not 24", len(gotSums), len(wantSums))
	}
	for step, sum := range wantSums {
		if d := relativeDistance(gotSums[step], sum); !(d <= statisticsTolerance) {
			t.Errorf("the guide's sum of step %d is off by %.2g of its norm", step, d)
		}
	}
	for _, file := range []string{"mixture.safetensors", "guide.safetensors", "adapter.safetensors"} {
		ours, _, err := safetensors.Read(filepath.Join(got, file))
		check(t, err)
		theirs, _, err := safetensors.Read(filepath.Join(want, file))
		check(t, err)
		worst := 0.0
		for i, tensor := range theirs {
			d, tolerance := relativeDistance(ours[i].Data, tensor.Data), statisticsTolerance
			if file == "guide.safetensors" && slices.Contains([]string{"means", "pooled", "weights"}, tensor.Name) {
				tolerance = pilotTolerance
			}
			if worst = max(worst, d); !(d <= tolerance) {
				t.Errorf("%s: %s is off by %.2g of its norm", file, tensor.Name, d)
			}
		}
		t.Logf("%s is off by at most %.2g", file, worst)
	}
	ours, theirs := drawnPixels(t, got), drawnPixels(t, want)
	const one = 3 * stripesSide * stripesSide
	d, between := relativeDistance(ours, theirs), relativeDistance(ours[one:], theirs[:len(theirs)-one])
	t.Logf("the images are off by %.2g, and differ from the next by %.2g", d, between)
	if len(ours) != 32*one || !(d <= imagesTolerance) || between < 2*imagesTolerance {
		t.Errorf("%d images do not match the processor's", len(ours)/one)
	}
}

// runWithAGPUsNoise runs a config on the processor, and returns its share. A GPU draws the noise of diffusion by another
// generator than the processor's, and would else train on other gradients.
func runWithAGPUsNoise(t *testing.T, path string) string {
	spec, err := config.ParseRun(path, []byte(succeed(t, "run", path, "--dry-run")), nil) // with its tuned values
	check(t, err)
	defer choice.Use(choice.Process())
	processor := choice.CPU()
	processor.Device = conformance.AsResident(processor.Device)
	choice.Use(processor)
	out := filepath.Join(t.TempDir(), "processor")
	_, err = runner.Run(t.Context(), spec, runner.RunOptions{Out: out, TestSeed: new(uint64(1))}, nil)
	check(t, err)
	return filepath.Join(out, "share")
}

// emulate gives the program the emulation as its driver.
func emulate(t *testing.T) {
	drivers := t.TempDir()
	check(t, os.Symlink(emulation.Library(t), filepath.Join(drivers, "libcuda.so.1")))
	t.Setenv("LD_LIBRARY_PATH", drivers)
}

// stripesConfig is what init writes, shortened.
func stripesConfig(t *testing.T, guideSteps, images int) string {
	config := filepath.Join(t.TempDir(), "run.yaml")
	succeed(t, "init", stripes(t), "--public", "--epsilon", "50", "--base", stripesBase(t), "--out", config)
	text := string(read(t, config))
	for _, edit := range [][2]string{
		{`(?m)^guide: {}`, fmt.Sprintf("guide: {steps: %d}", guideSteps)},
		{`(?m)^finetune: {}`, "finetune: {batch: 12, steps: 3}\nevaluate: {epochs: 1, baselines: false}"},
		{`(?m)^sample: {images: \d+`, fmt.Sprintf("sample: {images: %d", images)},
	} {
		pattern := regexp.MustCompile(edit[0])
		if !pattern.MatchString(text) {
			t.Fatalf("the config has no %s:\n%s", pattern, text)
		}
		text = pattern.ReplaceAllString(text, edit[1])
	}
	check(t, os.WriteFile(config, []byte(text), 0o600))
	return config
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func succeed(t *testing.T, args ...string) (stdout string) {
	t.Helper()
	code, stdout, stderr := run(t, args...)
	if code != 0 {
		t.Fatalf("%v: exit code %d\n%s", args, code, stderr)
	}
	return stdout
}

func relativeDistance(got, want []float32) float64 {
	off, whole := 0.0, math.SmallestNonzeroFloat64
	for i, w := range want {
		off, whole = math.Hypot(off, float64(got[i]-w)), math.Hypot(whole, float64(w))
	}
	return off / whole
}

// guideSums are the noised sums that lie beside a run's share, by their steps.
func guideSums(t *testing.T, share string) map[uint64][]float32 {
	paths, err := filepath.Glob(filepath.Join(share, "..", "private", "state", "runs", "*", "guide", "sums", "*"))
	check(t, err)
	sums := map[uint64][]float32{}
	for _, path := range paths {
		sections, err := checkpoint.ReadFile(path)
		check(t, err)
		from, err := checkpoint.Find(sections, "from")
		check(t, err)
		values, err := checkpoint.Find(sections, "noised sum")
		check(t, err)
		step := binary.BigEndian.Uint64(from)
		for v := range slices.Chunk(values, 4) {
			sums[step] = append(sums[step], float32(int32(binary.LittleEndian.Uint32(v))))
		}
	}
	return sums
}

// drawnPixels returns the pixels of all synthetic images, from -1 to 1.
func drawnPixels(t *testing.T, share string) (pixels []float32) {
	paths, err := filepath.Glob(filepath.Join(share, "images", "*", "*.png"))
	check(t, err)
	for _, path := range paths {
		m, err := png.Decode(bytes.NewReader(read(t, path)))
		check(t, err)
		for i := range stripesSide * stripesSide {
			r, g, b, _ := m.At(i%stripesSide, i/stripesSide).RGBA()
			for _, v := range []uint32{r, g, b} {
				pixels = append(pixels, 2*float32(v)/math.MaxUint16-1)
			}
		}
	}
	return pixels
}

// stripes writes a folder of noisy images, striped across in one class and down in the other.
func stripes(t *testing.T) string {
	folder, random := t.TempDir(), draws.New(draws.SeedKey(1, "stripes")).Stream(0, 0, draws.Noise)
	for _, split := range []string{"train", "test"} {
		for axis, class := range []string{"across", "down"} {
			check(t, os.MkdirAll(filepath.Join(folder, split, class), 0o700))
			for n := range map[string]int{"train": 128, "test": 8}[split] {
				m := image.NewRGBA(image.Rect(0, 0, stripesSide, stripesSide))
				for i := range stripesSide * stripesSide {
					at := [2]int{i / stripesSide, i % stripesSide}
					level := func() uint8 { return uint8(60 + (at[axis]+n)/2%2*80 + random.Intn(60)) }
					m.Set(at[1], at[0], color.RGBA{level(), level(), level(), 255})
				}
				var file bytes.Buffer
				check(t, png.Encode(&file, m))
				check(t, os.WriteFile(filepath.Join(folder, split, class, fmt.Sprintf("%d.png", n)), file.Bytes(), 0o600))
			}
		}
	}
	return folder
}

// stripesBase has random weights, and is small enough for the emulation.
func stripesBase(t *testing.T) string {
	c := unet.Defaults()
	c.SampleHeight, c.SampleWidth, c.InChannels, c.OutChannels, c.NumClassEmbeds = stripesSide, stripesSide, 3, 3, 3
	c.BlockOutChannels, c.LayersPerBlock, c.NormNumGroups = []int{8, 8}, 1, 4
	c.DownBlockTypes, c.UpBlockTypes = []string{"DownBlock2D", "DownBlock2D"}, []string{"UpBlock2D", "UpBlock2D"}
	b, err := denoiser.NewBase(c, draws.New(draws.SeedKey(1, "stripes base")))
	check(t, err)
	folder := filepath.Join(t.TempDir(), "base")
	check(t, b.Save(folder))
	traits := fmt.Sprintf(`{"format": 1, "image": [3, %d, %[1]d], "unshuffle": 1, "prediction_type": "v_prediction",
		"beta_schedule": "squaredcos_cap_v2", "num_train_timesteps": 1000, "public_data": "none"}`, stripesSide)
	check(t, os.WriteFile(filepath.Join(folder, "dploda.json"), []byte(traits), 0o600))
	return folder
}
