package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/inputs/drawn"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/sampling"
)

const guidedConfig = `
name: guided
data: {kind: idx, folder: FOLDER, public: true, nominal_size: 300, transform: {resize: [8, 8]}, class_names: ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"]}
base: BASE
mixture: {format: 6, share: 0.3}
guide: {format: 6, share: 0.6, steps: 8}
adapter: {rank: 1}
finetune: {batch: 32, steps: 1}
sample: {images: 1, steps: 1}
evaluate: {classifiers: []}
`

func TestSteerMeasuresWhatRealImagesLose(t *testing.T) {
	t.Parallel()
	folder, data, state, base := t.TempDir(), t.TempDir(), t.TempDir(), randomBase(t, 1, 8, 8)
	for split, n := range map[dataset.Split]int{dataset.Train: 320, dataset.Test: 20} {
		if err := dataset.WriteIdx(data, split, drawn.Shapes(uint64(n), n)); err != nil {
			t.Fatal(err)
		}
	}
	config, guided, out := filepath.Join(folder, "run.yaml"), filepath.Join(folder, "run"), filepath.Join(folder, "steered")
	if err := os.WriteFile(config, []byte(strings.NewReplacer("FOLDER", data, "BASE", base).Replace(guidedConfig)), 0o600); err != nil {
		t.Fatal(err)
	}
	if code, _, stderr := run(t, "run", config, "--out", guided, "--test-seed", "1"); code != 0 {
		t.Fatalf("exit code %d\n%s", code, stderr)
	}
	args := []string{"steer", "--run", guided, "--base", base, "--data", data, "--state", state, "--images", "16", "--features", "../../internal/nn/encoder/testdata/resnet18"}
	steer := func(more ...string) (r sampling.SteerReport) {
		code, stdout, stderr := run(t, append(append(args, "--json"), more...)...)
		if err := json.Unmarshal([]byte(stdout), &r); code != 0 || err != nil {
			t.Fatalf("exit code %d: %v\n%s", code, err, stderr)
		}
		return r
	}
	r := steer("--out", out, "--threads", "1")
	if r.Images != 160 || r.Others != 160 || r.Change == 0 || r.Before == 0 || r.After == r.Before {
		t.Errorf("the report is %+v", r)
	}
	if again := steer("--threads", "3"); again != r {
		t.Errorf("other threads give %+v, not %+v", again, r)
	}
	for _, name := range []string{"before/samples.npz", "after/samples.npz", "steered.png"} {
		if !disk.Exists(out, name) {
			t.Errorf("%s is missing", name)
		}
	}
	refused(t, exitFailed, out+" is there already; choose another --out", append(args, "--out", out)...)
	refused(t, exitUsage, "steer needs public images: give --data DIR", "steer", "--run", guided)

	register(t, state, "patients")
	if code, _, stderr := run(t, "run", "testdata/private.yaml", "--data", data, "--state", state, "--out", filepath.Join(folder, "private")); code != 0 {
		t.Fatalf("exit code %d\n%s", code, stderr)
	}
	refused(t, exitFailed, "images that are declared public (data.public) belong to a private data domain of "+state+
		": without its budget nothing may be made of them; take them out", args...)
}
