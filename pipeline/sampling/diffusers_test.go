package sampling

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/results"
)

// TestExportOfABaseMadeElsewhere compares with what diffusers itself saved of the same pipeline:
// it finds the same parts, and nothing that it does not know.
func TestExportOfABaseMadeElsewhere(t *testing.T) {
	theirs := filepath.Join("..", "..", "model", "pretrained", "testdata", "elsewhere")
	folder, report := export(t, ExportDiffusers, SharedFiles{Base: theirs})
	var index, theirIndex, scheduler, theirScheduler map[string]any
	readJSON(t, filepath.Join(folder, "model_index.json"), &index)
	readJSON(t, filepath.Join(theirs, "model_index.json"), &theirIndex)
	readJSON(t, filepath.Join(folder, "scheduler_config.json"), &scheduler)
	readJSON(t, filepath.Join(theirs, "scheduler", "scheduler_config.json"), &theirScheduler)
	if !reflect.DeepEqual(index["unet"], theirIndex["unet"]) || index["_class_name"] != "DDIMPipeline" {
		t.Errorf("the index is %v, diffusers' own %v", index, theirIndex)
	}
	for key, value := range scheduler {
		if key == "_class_name" || key == "timestep_spacing" { // how to draw is ours to say
			continue
		}
		if !reflect.DeepEqual(value, theirScheduler[key]) {
			t.Errorf("%s is %v, and diffusers saved %v", key, value, theirScheduler[key])
		}
	}
	if len(report.Notes) > 0 || disk.Exists(folder, pipelineFile) {
		t.Errorf("diffusers' own pipeline can draw with it; notes %q", report.Notes)
	}
}

func readJSON(t *testing.T, path string, into any) {
	t.Helper()
	content, err := os.ReadFile(path)
	must(t, err)
	must(t, json.Unmarshal(content, into))
}

// TestCards: a model's page quotes its run's privacy statement and no other one's.
func TestCards(t *testing.T) {
	t.Parallel()
	const statement = `{"format": 2, "epsilon_granted": 7.99991, "delta": 1e-5, "unit": "image", "run_id": "%s"}`
	r := tinyShare(t, asLoRA, true)
	recipe, err := results.ParseRecipe(r.adapter.Sampling)
	must(t, err)
	for _, c := range []struct {
		run, format string
		want        []string
	}{
		{"", ExportDiffusers, []string{"differential-privacy", `2  "c"`, "which did not lie beside the adapter", "trust_remote_code=True"}},
		{"00", ExportDiffusers, []string{"which did not lie beside the adapter"}},
		{recipe.RunID, ExportDiffusers, []string{"**ε = 8.0000** at **δ = 1e-05**", "any single image"}},
		{recipe.RunID, ExportPEFT, []string{"**ε = 8.0000**", "num_class_embeds=4, ignore_mismatched_sizes=True, low_cpu_mem_usage=False", r.base.Hash}},
	} {
		if c.run != "" {
			must(t, os.WriteFile(filepath.Join(r.share, results.StatementFile), fmt.Appendf(nil, statement, c.run), 0o644))
		}
		folder, report := export(t, c.format, r.files)
		page, err := os.ReadFile(filepath.Join(folder, cardFile))
		must(t, err)
		for _, want := range c.want {
			if !strings.Contains(string(page), want) {
				t.Errorf("%s with the statement of run %q: no %q in\n%s", c.format, c.run, want, page)
			}
		}
		if own := c.run == recipe.RunID; disk.Exists(folder, results.StatementFile) != own {
			t.Errorf("%s with the statement of run %q: it goes with the model: %v", c.format, c.run, !own)
		}
		if c.format == ExportPEFT && !strings.Contains(report.Summary(), "num_class_embeds=4, ignore_mismatched_sizes=True and low_cpu_mem_usage=False") {
			t.Errorf("nothing says how the base must be loaded: %s", report.Summary())
		}
	}
	r.adapter.TestMode = true
	must(t, r.adapter.Save(filepath.Join(r.share, AdapterFile)))
	folder, _ := export(t, ExportDiffusers, r.files)
	page, err := os.ReadFile(filepath.Join(folder, cardFile))
	must(t, err)
	if !strings.Contains(string(page), "**Not private**") || strings.Contains(string(page), "differential-privacy") {
		t.Errorf("of a run in test mode it says\n%s", page)
	}
}

// drawInDiffusers draws with exports as a user of diffusers would. Its arguments are folders;
// those that have check.safetensors beside them must give dploda's images from dploda's noise,
// to a level of 255.
const drawInDiffusers = `
import pathlib, shutil, sys, tempfile, torch, unittest.mock
from diffusers import DDIMPipeline, DDPMPipeline, DiffusionPipeline
from safetensors.torch import load_file
torch.set_num_threads(1)
for folder in map(pathlib.Path, sys.argv[1:]):
    for kind in DiffusionPipeline, DDPMPipeline, DDIMPipeline:
        pipe = kind.from_pretrained(str(folder), **({"trust_remote_code": True} if (folder / "pipeline.py").exists() else {}))
        images = pipe(batch_size=3, num_inference_steps=2, generator=torch.Generator().manual_seed(1)).images
        print(folder.name, type(pipe).__name__, len(images), images[0].size, images[0].mode)
        assert len({i.tobytes() for i in images}) == 3, "all images are the same"
    if (folder / "pipeline.py").exists():
        def draws_the_same(source, **how):
            other = DiffusionPipeline.from_pretrained(source, trust_remote_code=True, **how)
            again = other(batch_size=3, num_inference_steps=2, generator=torch.Generator().manual_seed(1)).images
            assert [i.tobytes() for i in again] == [i.tobytes() for i in images], source
            return other
        cache = pathlib.Path(tempfile.mkdtemp(dir=folder.parent))
        repo = cache / "models--someone--model"
        (repo / "refs").mkdir(parents=True)
        for ref, commit in ("v1", "1" * 40), ("main", "2" * 40):
            shutil.copytree(folder, repo / "snapshots" / commit, ignore=shutil.ignore_patterns("*.safetensors") if ref == "main" else None)
            (repo / "refs" / ref).write_text(commit)
        # diffusers downloads only the components. The pipeline gets the rest as it loads, with the caller's token.
        (repo / "snapshots" / ("1" * 40) / "adapter.safetensors").unlink(missing_ok=True)
        def download(name, file, revision, token, **_):
            assert (name, revision, token) == ("someone/model", "1" * 40, "mine")
            return folder / file
        with unittest.mock.patch("huggingface_hub.hf_hub_download", download):
            fetched = draws_the_same("someone/model", revision="v1", cache_dir=cache, local_files_only=True, token="mine")
        shutil.rmtree(repo)
        fetched.save_pretrained(cache / "saved")
        draws_the_same(str(cache / "saved")).save_pretrained(cache / "saved")
        assert (cache / "saved" / "README.md").exists()
    path = folder.parent / "check" / "check.safetensors"
    if path.exists():
        c = load_file(path)
        images = pipe(latents=c["noise"], class_labels=c["class"].int().tolist(), prototypes=c.get("prototype"), num_inference_steps=10, output_type="np").images
        difference = (torch.from_numpy(images).permute(0, 3, 1, 2) * 255 - c["images"]).abs().max().item()
        assert difference <= 1, f"{difference} levels from dploda's images"
        named = pipe(class_labels=["b", "b"], num_inference_steps=1, guidance_scale=1).images
        assert len(named) == 2
        def draw(labels):
            return pipe(batch_size=2, class_labels=labels, num_inference_steps=1, generator=torch.Generator().manual_seed(1), output_type="np").images
        with torch.inference_mode(), torch.autocast("cpu"):
            within = draw(torch.tensor(1))
        assert (within == draw(torch.tensor([1, 1]).numpy())).all() and (within == draw(1)).all()
        print("as dploda draws")
`

// TestDiffusersDraws: real diffusers draws images from exports at once, of a network made
// elsewhere by its own pipelines, of a run's by the pipeline that lies beside it.
func TestDiffusersDraws(t *testing.T) {
	drawWithDiffusers(t, func(to exportFunc) (folders []string) {
		for _, theirs := range latentPipelines {
			to(ExportCheck, SharedFiles{Base: theirs}, filepath.Base(theirs), "check")
			folders = append(folders, to(ExportDiffusers, SharedFiles{Base: theirs}, filepath.Base(theirs), "latent"))
		}
		return append(folders,
			to(ExportDiffusers, SharedFiles{Base: filepath.Join("..", "..", "model", "pretrained", "testdata", "elsewhere")}, "elsewhere"),
			to(ExportDiffusers, SharedFiles{Base: "builtin:demo"}, "unshuffled"),
			to.checked(tinyShare(t, asLoRA, false), "lora"), to.checked(tinyShare(t, asLoDA, false), "loda"))
	})
}

// An exportFunc returns the folder that it has written.
type exportFunc func(format string, files SharedFiles, name ...string) string

// checked exports a run's pipeline, and beside it what that must draw.
func (to exportFunc) checked(r *released, name string) string {
	to(ExportCheck, r.files, name, "check")
	return to(ExportDiffusers, r.files, name, "merged")
}

func drawWithDiffusers(t *testing.T, export func(exportFunc) (folders []string)) {
	python := os.Getenv("DPLODA_PYTHON")
	if python == "" {
		t.Skip("set DPLODA_PYTHON to a Python with diffusers, torch, safetensors and Pillow to run this test")
	}
	root := t.TempDir()
	to := func(format string, files SharedFiles, name ...string) string {
		folder := filepath.Join(append([]string{root}, name...)...)
		must(t, os.MkdirAll(filepath.Dir(folder), 0o755))
		if _, err := Export(t.Context(), ExportOptions{Files: files, Format: format, Out: folder}, nil); err != nil {
			t.Fatal(err)
		}
		return folder
	}
	cmd := exec.Command(python, append([]string{"-c", drawInDiffusers}, export(to)...)...)
	cmd.Env = append(os.Environ(), "OMP_NUM_THREADS=1", "HF_HOME="+t.TempDir(), "HF_HUB_OFFLINE=1")
	output, err := cmd.CombinedOutput()
	t.Logf("%s", output)
	if err != nil {
		t.Fatal(err)
	}
}

func TestAShareGetsThePipelineOfItsExport(t *testing.T) {
	t.Parallel()
	r := tinyShare(t, asLoDA, true)
	exported, _ := export(t, ExportDiffusers, r.files)
	m, err := openShared(r.files)
	must(t, err)
	m.linked.Adapter = m.adapter
	notes, err := AddPipeline(r.share, m.linked, m.Recipe)
	must(t, err)
	share := contents(t, r.share)
	for name, content := range contents(t, exported) {
		if name != cardFile && share[name] != content {
			t.Errorf("share/ has another %s than the export", name)
		}
	}
	card, err := results.DatasetCard{Classes: m.Classes, Pipeline: notes}.Text()
	must(t, err)
	if !strings.Contains(string(card), "```python\nfrom diffusers") {
		t.Errorf("the card lacks the code that draws images:\n%s", card)
	}
	if _, err := openShared(r.files); err != nil {
		t.Errorf("with the pipeline, the model does not open: %v", err)
	}
}
