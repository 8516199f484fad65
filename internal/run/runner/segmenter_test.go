package runner

import (
	"bytes"
	"encoding/json"
	"fmt"
	"image"
	"image/png"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/evaluate/exact"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/pipeline/results"
)

// scoredRegions is a run on images of one class, each with a bright square as its region.
func scoredRegions(t *testing.T, changes ...string) (*config.RunSpec, RunOptions) {
	const side = 16
	o, random := RunOptions{Out: t.TempDir(), State: registered(t, 60, 1e-5), Data: t.TempDir()}, rand.New(rand.NewPCG(1, 2))
	for i := range 300 {
		pixels, mask, top, left := make([]uint8, side*side), make([]uint8, side*side), random.IntN(10), random.IntN(10)
		for j := range pixels {
			if image.Pt(j%side, j/side).In(image.Rect(left, top, left+6, top+6)) {
				mask[j] = 255
			}
			pixels[j] = mask[j]/2 + 40 + uint8(random.IntN(30))
		}
		for folder, content := range map[string][]uint8{"images": pixels, "masks": mask} {
			var file bytes.Buffer
			path := filepath.Join(o.Data, []string{"train", "test"}[i/200], folder, fmt.Sprint(i, ".png"))
			must(t, png.Encode(&file, &image.Gray{Pix: content, Stride: side, Rect: image.Rect(0, 0, side, side)}))
			must(t, os.MkdirAll(filepath.Dir(path), 0o700))
			must(t, os.WriteFile(path, file.Bytes(), 0o600))
		}
	}
	spec, err := config.ParseRun("regions.yaml", []byte(strings.NewReplacer(changes...).Replace(`
name: regions
data:
  kind: folder
  nominal_size: 200
  skip_checks: [noise]
  class_names: [images]
  split: {train: train, test: [test]}
  paths: "**"
  ignore: [masks]
  annotations: {format: masks, places: [{images: "*/images/NAME", at: "*/masks/NAME"}], kinds: [square], values: ["255"]}
base: builtin:general
image: [1, 16, 16]
privacy: {domain: tiny, epsilon: 60, delta: 1e-5}
mixture: {format: 6, share: 0.2, noise: 0}
guide: {format: 6, share: 0.2}
regions: {share: 0.4}
adapter: {kind: lora, rank: 2}
finetune: {batch: 4, steps: 1, copies: 1, time_range: [0, 0.5]}
score: {test_images: true, epsilon: 10}
sample: {images: 48, steps: 1}
evaluate: {classifiers: []}
workers: {count: 2, threads: 1}
`)), nil)
	must(t, err)
	return spec, o
}

// The score's first release is lost, so the run resumes with the segmenter from its folder. The noise moves a Dice by 0.01.
func TestRegionsAreScored(t *testing.T) {
	testtier.Need(t, "takes a whole run")
	t.Parallel()
	spec, o := scoredRegions(t)
	report, err := runAfterCrashes(t, spec, o, phaseScore, 1)
	must(t, err)
	measured, err := exact.Measure(t.Context(), spec, finishedIn(o), nil)
	must(t, err)
	t.Log(report.Summary("run"), measured.Text())
	noisy, want := report.Segmentation, measured.Segmentation
	if noisy.Verdict != results.BeatsFixedMask || noisy.Dice.Value == want.Dice.Value || math.Abs(noisy.Dice.Value-want.Dice.Value) > 0.06 || math.Abs(noisy.Fixed.Value-want.Fixed.Value) > 0.06 {
		t.Fail()
	}
	asJSON, err := json.Marshal(measured)
	must(t, err)
	for _, shown := range []string{report.Summary("run"), string(fileOf(t, o.Out, "share", results.PageFile))} {
		if !strings.Contains(shown, noisy.Sentence()) || strings.Contains(shown+measured.Text()+string(asJSON), "balanced") {
			t.Errorf("%s\n%s", shown, asJSON)
		}
	}
}

func TestPublicRegionsAreMeasuredExactly(t *testing.T) {
	testtier.Need(t, "takes a whole run")
	t.Parallel()
	spec, o := scoredRegions(t, "score:", "#", "kind: folder", "kind: folder\n  public: true", "domain: tiny, ", "", "images: 48", "images: 16")
	report, err := Run(t.Context(), spec, o, nil)
	must(t, err)
	measured, err := exact.Measure(t.Context(), spec, finishedIn(o), nil)
	must(t, err)
	if report.Unmeasured() || *report.Segmentation.Dice != *measured.Segmentation.Dice {
		t.Error(report.Summary("run"), measured.Text())
	}
}
