package runner

import (
	"bytes"
	"encoding/json"
	"fmt"
	"image"
	"image/png"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/vit/vittest"
	"github.com/dploda/dploda/internal/run/evaluate/exact"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/pipeline/results"
)

// scoredLabels is a run on barred images. The label "top" follows from the bar, and "blank" is always unknown.
func scoredLabels(t *testing.T, changes ...string) (*config.RunSpec, RunOptions) {
	o := RunOptions{Out: t.TempDir(), State: registered(t, 60, 1e-5), Data: t.TempDir()}
	images, table := barred(t, 360, 1), []byte("image,bar,top,coin,blank,part\n")
	for i := range images.Len() {
		var file bytes.Buffer
		must(t, png.Encode(&file, &image.Gray{Pix: images.Image(i), Stride: 8, Rect: image.Rect(0, 0, 8, 8)}))
		must(t, os.WriteFile(filepath.Join(o.Data, fmt.Sprint(i, ".png")), file.Bytes(), 0o600))
		table = fmt.Appendf(table, "%d.png,%c,%d,%d,,%s\n", i, 'a'+images.Label(i), 1-min(images.Label(i), 1), i%2, []string{"train", "test"}[i/180])
	}
	must(t, os.WriteFile(filepath.Join(o.Data, "labels.csv"), table, 0o600))
	spec, err := config.ParseRun("labels.yaml", []byte(strings.NewReplacer(changes...).Replace(`
name: labels
data:
  kind: folder
  nominal_size: 180
  skip_checks: [noise]
  class_names: [a, b, c]
  table: {file: labels.csv, image: image, label: bar}
  split: {train: ., test_column: part, test_values: [test]}
  transform: {resize: [16, 16]}
  attributes:
    - {column: top, kind: binary, values: ["0", "1"]}
    - {column: coin, kind: binary, values: ["0", "1"]}
    - {column: blank, kind: binary, values: ["0", "1"]}
base: builtin:general
image: [1, 16, 16]
privacy: {domain: tiny, epsilon: 60, delta: 1e-5}
mixture: {format: 6, share: 0.3, components: 1, noise: 0}
guide: {format: 6, share: 0.3, steps: 30, encoder_steps: 2, encoder: '`+vittest.Write(t, 1)+`'}
adapter: {kind: lora, rank: 2}
finetune: {batch: 4, steps: 1, copies: 1, time_range: [0, 0.5]}
score: {test_images: true, epsilon: 20}
sample: {images: 96, steps: 1}
evaluate: {epochs: 4, batch: 8, augment: false}
workers: {count: 2, threads: 1}
`)), nil)
	must(t, err)
	return spec, o
}

// The score's first release is lost, so the run resumes with the probe from its folder.
func TestEachLabelIsScored(t *testing.T) {
	testtier.Need(t, "takes a whole run")
	t.Parallel()
	spec, o := scoredLabels(t)
	report, err := runAfterCrashes(t, spec, o, phaseScore, 1)
	must(t, err)
	measured, err := exact.Measure(t.Context(), spec, finishedIn(o), nil)
	must(t, err)
	t.Log(report.Summary("run"), measured.Text())
	for _, rows := range []results.Labels{report.Labels, *measured.Labels} {
		if len(rows) != 4 || rows[0].Name != "bar" || rows[0].Verdict != results.Carried || rows[1].Verdict != results.FollowsClass || rows[3].Verdict == results.Carried {
			t.Fatal(rows.Text())
		}
	}
	if noisy, want := report.Labels[2].ByClass.Value, (*measured.Labels)[2].ByClass.Value; noisy == want || math.Abs(noisy-want) > 0.1 || math.Abs(report.Score.Right+report.Score.Wrong-180) > 10 {
		t.Errorf("the AUC is %v with noise and %v without, and the counts are %+v", noisy, want, report.Score)
	}
}

func TestLabelsWithoutAClassHaveNoAccuracy(t *testing.T) {
	testtier.Need(t, "takes three whole runs")
	t.Parallel()
	for name, changes := range map[string][]string{
		"scored": nil, "unscored": {"score:", "#"}, "public": {"score:", "#", "kind: folder", "kind: folder\n  public: true", "domain: tiny, ", ""},
	} {
		t.Run(name, func(t *testing.T) {
			spec, o := scoredLabels(t, append(changes, ", label: bar", "", "[a, b, c]", "[implicit]", "epochs: 4", "classifiers: []", "images: 96", "images: 48")...)
			report, err := Run(t.Context(), spec, o, nil)
			must(t, err)
			measured, err := exact.Measure(t.Context(), spec, finishedIn(o), nil)
			must(t, err)
			if len(report.Labels) != 3 || report.Unmeasured() != (name == "unscored") || (*measured.Labels)[0].Verdict != results.Carried ||
				(report.Labels[0].Verdict == results.Carried) == report.Unmeasured() {
				t.Error(report.Summary("run"), measured.Text())
			}
			asJSON, err := json.Marshal(measured)
			must(t, err)
			shown := report.Summary("run") + measured.Text() + string(asJSON) + string(fileOf(t, o.Out, "share", "report.json")) + string(fileOf(t, o.Out, "share", results.PageFile))
			for _, text := range []string{"accuracy 1", "% accuracy", "recall", "classifies", `accuracy"`, "implicit"} {
				if strings.Contains(shown, text) {
					t.Errorf("an output has %q", text)
				}
			}
		})
	}
}

// A direct run has no synthetic images, so it draws no labels and trains no probe.
func TestADirectRunScoresEachLabelByItsCurve(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		classes, label string
		rows           int
	}{{"[a, b, c]", ", label: bar", 6}, {"[images]", "", 3}} {
		spec, o := scoredLabels(t)
		text := fmt.Sprintf(`
name: labels
data:
  kind: folder
  nominal_size: 180
  skip_checks: [noise]
  class_names: %s
  table: {file: labels.csv, image: image%s}
  split: {train: ., test_column: part, test_values: [test]}
  transform: {resize: [16, 16]}
  attributes: [{column: top, kind: binary, values: ["0", "1"]}, {column: coin, kind: binary, values: ["0", "1"]}, {column: blank, kind: binary, values: ["0", "1"]}]
direct: {kind: linear, image: [1, 16, 16], encoder: '%s'}
privacy: {domain: tiny, epsilon: 60, delta: 1e-5}
finetune: {batch: 180, steps: 20}
score: {test_images: true, epsilon: 40, specificity: 0.8}
workers: {count: 1, threads: 1}
`, c.classes, c.label, spec.Encoder())
		spec, err := config.ParseRun("direct.yaml", []byte(text), nil)
		must(t, err)
		report, err := runAfterCrashes(t, spec, o, phaseScore, 1)
		must(t, err)
		measured, err := exact.Measure(t.Context(), spec, finishedIn(o), nil)
		must(t, err)
		if len(report.Curves.Rows) != c.rows || report.Unmeasured() || len(report.Parts) != 2 {
			t.Fatal(report.Summary("run"))
		}
		for i, row := range report.Curves.Rows {
			own := measured.Curves.Rows[i].AUC
			switch {
			case row.Label == "blank" && row.AUC == nil && own == nil:
			case row.AUC == nil || own.Value < row.AUC.Interval[0] || own.Value > row.AUC.Interval[1] || row.Label == "top" && row.AUC.Value < 0.8:
				t.Errorf("%s: %s has an AUC of %v, and exactly of %v", row.Label, row.Value, row.AUC, own)
			}
		}
	}
}
