package runner

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/run/report"
	"github.com/dploda/dploda/pipeline/results"
)

// TestARunOnABaseMadeElsewhere takes images that are not square through a whole
// run on an unconditional base: it gets a class embedding of the run's own, and
// the report says that there are no public classes.
func TestARunOnABaseMadeElsewhere(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	for i, split := range []dataset.Split{dataset.Train, dataset.Test} {
		s := draws.New(draws.SeedKey(uint64(i), "elsewhere")).Stream(0, 0, draws.Noise)
		pixels, labels := make([]uint8, 60*8*12), make([]uint16, 60)
		for i := range pixels {
			pixels[i] = uint8(s.Intn(256))
		}
		for i := range labels {
			labels[i] = uint16(i % 3)
		}
		d, err := dataset.NewMemory(1, 8, 12, []string{"a", "b", "c"}, pixels, labels)
		if err == nil {
			err = dataset.WriteIdx(data, split, d)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	spec, err := config.ParseRun("elsewhere.yaml", []byte(`
data: {kind: idx, public: true, class_names: [a, b, c], nominal_size: 60}
base: ../../../model/pretrained/testdata/elsewhere
adapter: {rank: 1, alpha: 1}
finetune: {batch: 60, steps: 2, clip: 0.1}
sample: {images: 6, steps: 2, guidance: 1}
evaluate: {epochs: 1}
workers: {count: 2, threads: 1}
`), nil)
	if err != nil {
		t.Fatal(err)
	}
	seed, out := uint64(1), filepath.Join(t.TempDir(), "run")
	rep, err := Run(context.Background(), spec, RunOptions{Out: out, Data: data, TestSeed: &seed}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if !rep.NoPublicClasses || rep.PublicOnlyAccuracy != nil {
		t.Errorf("no public classes: %v; their accuracy: %v", rep.NoPublicClasses, rep.PublicOnlyAccuracy)
	}
	if !strings.Contains(rep.Summary(out), "the base has no public classes") {
		t.Errorf("the summary does not tell:\n%s", rep.Summary(out))
	}
}

// TestOnePublicClassIsNoneToTellApart: the report of a run on such a base does without the
// classifier that can never be trained.
func TestOnePublicClassIsNoneToTellApart(t *testing.T) {
	r := tinyRun(t)
	base, network := *r.Base, *r.Base.Base
	network.Config = network.Config.WithClasses(2) // with the row for no label
	base.Base, r.Base = &network, &base
	var rep results.Report
	images := r.data.Train.Images
	planned, j := newTrainings(images), &judge{workspace: r.workspace, public: publicImages{train: images}, out: &report.Run{Plan: r.Plan}, report: &rep, synthetic: images}
	r.Phases = nil // no ablation draws images
	if err := j.planBaselines(t.Context(), images, planned); err != nil || !rep.NoPublicClasses || planned.sets["public"] != nil {
		t.Errorf("no public classes: %v; planned %v, error %v", rep.NoPublicClasses, planned.list, err)
	}
}
