package sampling

import (
	"context"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/testkit/pythontest"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/results"
)

// export writes a tiny run, or its base, in a format.
func export(t *testing.T, format string, files SharedFiles) (folder string, report *ExportReport) {
	t.Helper()
	folder = t.TempDir() // an empty one will do
	report, err := Export(context.Background(), ExportOptions{Files: files, Format: format, Out: folder}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return folder, report
}

func readTensors(t *testing.T, path string) map[string][]float32 {
	t.Helper()
	tensors, _, err := safetensors.Read(path)
	if err != nil {
		t.Fatal(err)
	}
	values := map[string][]float32{}
	for _, tensor := range tensors {
		values[tensor.Name] = tensor.Data
	}
	return values
}

// closeTo compares with an absolute tolerance; values are of size 1.
func closeTo(t *testing.T, what string, got, want []float32) {
	t.Helper()
	const tolerance = 1e-4
	if len(got) != len(want) || len(want) == 0 {
		t.Fatalf("%s: %d values, want %d", what, len(got), len(want))
	}
	for i := range want {
		if d := math.Abs(float64(got[i]) - float64(want[i])); !(d <= tolerance) {
			t.Fatalf("%s: value %d is %g, want %g", what, i, got[i], want[i])
		}
	}
}

// TestGoldenAdapter: an adapter file with a recipe, made in Python, predicts here
// what examples/python/load_adapter.py predicted with it in torch on the shipped
// base, and can be sampled from.
func TestGoldenAdapter(t *testing.T) {
	t.Parallel()
	golden := filepath.Join("..", "..", "examples", "python", "golden")
	m, err := openShared(SharedFiles{Run: golden})
	if err != nil {
		t.Fatal(err)
	}
	check := readTensors(t, filepath.Join(golden, CheckFile))
	c := &checkBatch{sample: check["sample"], timestep: check["timestep"], label: check["label"]}
	if err := c.predict(m.base, m.adapter); err != nil {
		t.Fatal(err)
	}
	closeTo(t, "prediction", c.prediction, check["prediction"])
	if m.Name != "golden" || m.base.Source != "builtin:demo" || len(m.Classes) != 3 || !m.adapter.TestMode {
		t.Errorf("it says %+v", m.Recipe)
	}
	if _, err := Sample(context.Background(), SampleOptions{Files: SharedFiles{Run: golden}, Out: t.TempDir(), Formats: []string{FormatGrid}}, nil); err != nil {
		t.Error(err)
	}
}

// TestExportMerges: the exported network without adapters predicts what base and
// adapter do, and the folder says that it is not public.
func TestExportMerges(t *testing.T) {
	t.Parallel()
	for name, spec := range map[string]adapter.Spec{"lora": asLoRA, "full": asFull, "none": asNone, "identity": asPlain} {
		r := tinyShare(t, spec, false)
		folder, report := export(t, ExportDiffusers, r.files)
		if noted := strings.Contains(strings.Join(report.Notes, "\n"), "with its adapters at timesteps 200 to 799 only"); noted == (name == "lora" || name == "identity") {
			t.Errorf("%s: the notes are %q; only adapters can be taken out of the merged network again", name, report.Notes)
		}
		merged, err := pretrained.Load(folder)
		if err != nil {
			t.Fatal(err)
		}
		if merged.Layout().ClassRows != 4 || !strings.HasPrefix(merged.Traits.PublicData, "NOT public: ") {
			t.Errorf("%s: %d class rows, trained on %q", name, merged.Layout().ClassRows, merged.Traits.PublicData)
		}
		want := newCheck(r.base, r.adapter, r.times)
		must(t, want.predict(r.base, r.adapter))
		got := newCheck(r.base, r.adapter, r.times)
		must(t, got.predict(merged, nil))
		closeTo(t, name, got.prediction, want.prediction)
		plain := newCheck(r.base, nil, r.times)
		must(t, plain.predict(r.base, nil))
		if plain.prediction[0] == want.prediction[0] {
			t.Errorf("%s: the adapter changes nothing", name)
		}
	}
}

// A network that was trained on public images alone is a public one: a run on it has no
// earlier run's ε to name.
func TestExportMergesPublicRuns(t *testing.T) {
	r := tinyShare(t, asLoRA, false)
	recipe, err := results.ParseRecipe(r.adapter.Sampling)
	must(t, err)
	recipe.Public = true
	r.adapter.Sampling, err = recipe.Encode()
	must(t, err)
	must(t, r.adapter.Save(filepath.Join(r.share, AdapterFile)))
	folder, _ := export(t, ExportDiffusers, r.files)
	merged, err := pretrained.Load(folder)
	must(t, err)
	if want := "public images, run " + recipe.RunID + " on a base of noise"; merged.Traits.PublicData != want || len(merged.Traits.PrivateRuns()) != 0 {
		t.Errorf("trained on %q, want %q", merged.Traits.PublicData, want)
	}
	merged.Traits.HoldRun("02", false)
	merged.Traits.HoldRun("03", true)
	if runs := merged.Traits.PrivateRuns(); !slices.Equal(runs, []string{"private images under differential privacy, run 02"}) {
		t.Errorf("of a private run between public ones it says %q", runs)
	}
}

// TestExportOfTheRunsImages gives the bytes of share/samples.npz.
func TestExportOfTheRunsImages(t *testing.T) {
	t.Parallel()
	r := tinyShare(t, asLoDA, true)
	files := r.files
	folder, _ := export(t, ExportNPZ, files)
	opts := r.options(t, 9) // as many as the config has
	opts.Own = true
	if _, err := Sample(context.Background(), opts, nil); err != nil {
		t.Fatal(err)
	}
	if contents(t, folder)[npzFile] != contents(t, opts.Out)[npzFile] {
		t.Error("other images")
	}
}

func TestExportOfABase(t *testing.T) {
	files := SharedFiles{Base: tinyBase(t, 1)}
	folder, _ := export(t, ExportDiffusers, files)
	want, err := pretrained.Load(files.Base)
	must(t, err)
	got, err := pretrained.Load(folder)
	must(t, err)
	if got.Hash != want.Hash || got.Traits != want.Traits {
		t.Error("another base came out")
	}
	folder, _ = export(t, ExportCheck, files)
	check := readTensors(t, filepath.Join(folder, CheckFile))
	c := &checkBatch{sample: check["sample"], timestep: check["timestep"], label: check["label"]}
	must(t, c.predict(want, nil))
	closeTo(t, "prediction", check["prediction"], c.prediction)
}

func TestExportsThatCannotBe(t *testing.T) {
	r := tinyShare(t, asLoDA, true)
	loda := r.files
	full := tinyShare(t, asFull, true)
	base := SharedFiles{Base: loda.Base}
	occupied := t.TempDir()
	must(t, os.WriteFile(filepath.Join(occupied, "thesis.tex"), nil, 0o644))
	for _, c := range []struct {
		files            SharedFiles
		format, out, say string
	}{
		{loda, ExportPEFT, "", `PEFT knows no adapter of kind loda with nonlinearity "silu"; only LoRA can be exported: give --format diffusers`},
		{full.files, ExportPEFT, "", "the run trained no adapter, but weights of the network itself (kind full): give --format diffusers"},
		{base, ExportPEFT, "", "a base is no adapter: --format peft needs --run or --adapter"},
		{base, ExportNPZ, "", "no fine-tuned model is given: give --run RUN"},
		{base, "onnx", "", `--format "onnx" is not known; choose diffusers, peft, npz or check`},
		{loda, "onnx", "", `--format "onnx" is not known; choose diffusers, peft, npz or check`},
		{SharedFiles{}, ExportDiffusers, "", "no fine-tuned model is given: give --run RUN"},
		{base, ExportDiffusers, occupied, "thesis holds other files"},
	} {
		if c.out == "" {
			c.out = filepath.Join(t.TempDir(), "out")
		} else {
			c.say = c.out + " holds other files; choose an empty or new folder with --out"
		}
		_, err := Export(context.Background(), ExportOptions{Files: c.files, Format: c.format, Out: c.out}, nil)
		if err == nil || !strings.Contains(err.Error(), c.say) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s of %+v: error %v, want %s", c.format, c.files, err, c.say)
		}
		if entries, _ := os.ReadDir(filepath.Dir(c.out)); c.out != occupied && len(entries) > 0 {
			t.Errorf("%s of %+v left something", c.format, c.files)
		}
	}
}

// TestExportRemovesNothing: what is called as a half-written export would be may be anybody's.
func TestExportRemovesNothing(t *testing.T) {
	out := filepath.Join(t.TempDir(), "out")
	thesis := filepath.Join(out+".partial", "thesis.tex")
	must(t, os.Mkdir(filepath.Dir(thesis), 0o700))
	must(t, os.WriteFile(thesis, nil, 0o600))
	_, err := Export(context.Background(), ExportOptions{Files: SharedFiles{Base: tinyBase(t, 1)}, Format: ExportDiffusers, Out: out}, nil)
	if err == nil || !strings.Contains(err.Error(), filepath.Dir(thesis)+" is in the way") {
		t.Errorf("beside a folder of its half-written name: %v", err)
	}
	if _, err := os.Stat(thesis); err != nil {
		t.Error(err)
	}
}

// TestPythonExamples: the programs in examples/python open what dploda writes,
// and predict what dploda does, in real torch, diffusers and PEFT.
func TestPythonExamples(t *testing.T) {
	python := os.Getenv("DPLODA_PYTHON")
	if python == "" {
		t.Skip("set DPLODA_PYTHON to a Python with diffusers, peft, torch, numpy and Pillow to run this test")
	}
	var programs [][]string
	program := func(name string, more ...string) {
		programs = append(programs, append([]string{filepath.Join("examples", "python", name)}, more...))
	}
	program("load_base.py", "model/pretrained/builtin/demo")
	program("load_base.py", "model/pretrained/testdata/elsewhere/unet")
	program("load_adapter.py", "examples/python/golden", "--base", "model/pretrained/builtin/demo", "--check", "examples/python/golden/check.safetensors")
	for _, spec := range []adapter.Spec{asLoDA, asLoRA, asFull} {
		r := tinyShare(t, spec, true)
		files := r.files
		if spec.Kind == adapter.LoRA { // a base made elsewhere, exported
			r.base.Traits.Schedule, r.base.Traits.BetaStart, r.base.Traits.BetaEnd = diffusion.ScaledLinear, 2e-4, 0.015
			must(t, r.base.Save(files.Base))
		}
		checked, _ := export(t, ExportCheck, files)
		check := filepath.Join(checked, CheckFile)
		program("load_adapter.py", r.share, "--base", files.Base, "--check", check)
		program("sample.py", r.share, "--base", files.Base, "--check", check)
		if spec.Kind == adapter.LoDA {
			program("sample.py", r.share, "--base", files.Base, "--n", "300", "--out", filepath.Join(t.TempDir(), "x.npz"))
			opts := r.options(t, 6)
			if _, err := Sample(context.Background(), opts, nil); err != nil {
				t.Fatal(err)
			}
			program("load_samples.py", opts.Out)
			continue
		}
		merged, _ := export(t, ExportDiffusers, files)
		program("load_base.py", merged, "--check", check)
		if spec.Kind == adapter.LoRA {
			peft, _ := export(t, ExportPEFT, files)
			program("load_adapter.py", peft, "--base", files.Base, "--check", check)
		}
	}
	// The last program must fail. Another base of the same shape would load, and draw nothing that anybody trained.
	program("load_adapter.py", "examples/python/golden", "--base", "model/pretrained/builtin/omniglot")
	output, err := pythontest.Run(t, python, filepath.Join("..", ".."), programs...)
	if err == nil || !strings.Contains(string(output), "the adapter was not trained on model/pretrained/builtin/omniglot, ") {
		t.Fatalf("%v\n%s", err, output)
	}
	for _, want := range []string{
		"samples.npz: 6 images of (1, 8, 8)", "a: 2, b: 2, c: 2", "loda of rank 1, run golden, classes ['a', 'b', 'c']", "lora of rank 2", "300 images of (1, 8, 8)",
		"'beta_schedule': 'scaled_linear', 'beta_start': 0.0002, 'beta_end': 0.015, 'num_train_timesteps': 500",
	} {
		if !strings.Contains(string(output), want) {
			t.Errorf("no %q in\n%s", want, output)
		}
	}
	for text, want := range map[string]int{"largest difference to dploda's predictions": 7, "largest difference to dploda's images": 3} {
		if n := strings.Count(string(output), text); n != want {
			t.Errorf("%d times %q, want %d:\n%s", n, text, want, output)
		}
	}
}
