package runner

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/testkit/familytest"
	"github.com/dploda/dploda/internal/testkit/pythontest"
	"github.com/dploda/dploda/model/denoiser"
)

// familySpec is a run on an untrained base of a family. Without a domain its images are public.
func familySpec(t *testing.T, family, domain, adapter string) *config.RunSpec {
	base := t.TempDir()
	must(t, familytest.Untrained(t, family).Save(base))
	spec, err := config.ParseRun("family.yaml", fmt.Appendf(nil, `
data: {kind: idx, class_names: [a, b, c], nominal_size: 60, public: %t}
base: %s
privacy: {domain: %q, epsilon: 8}
adapter: {rank: 1, alpha: 1, %s}
finetune: {batch: 60, steps: 2, clip: 0.1}
sample: {images: 6, steps: 2}
evaluate: {epochs: 1}
workers: {count: 1, threads: 1}
`, domain == "", base, domain, adapter), nil)
	must(t, err)
	return spec
}

// familyData is a folder with the images of such a run.
func familyData(t *testing.T) string {
	data := t.TempDir()
	must(t, dataset.WriteIdx(data, dataset.Train, tinyImages(t, 60, 1)))
	must(t, dataset.WriteIdx(data, dataset.Test, tinyImages(t, 6, 2)))
	return data
}

func TestRunsOnTheFamilies(t *testing.T) {
	t.Parallel()
	data := familyData(t)
	for family := range familytest.Configs {
		spec, out := familySpec(t, family, "", `targets: ["*.conv_shortcut", conv_out, attention], start_classes: {c: 4}`), filepath.Join(t.TempDir(), "run")
		if _, err := Run(t.Context(), spec, RunOptions{Out: out, Data: data, TestSeed: new(uint64(1))}, nil); err != nil {
			t.Errorf("%s: %v", family, err)
		}
		if disk.Exists(out, "share", "monai_networks.py") != (family == "MONAI") {
			t.Errorf("%s: the share has the wrong code", family)
		}
	}
}

func TestAClassStartsFromOneOfTheBases(t *testing.T) {
	const table = denoiser.ClassEmbedding + ".weight"
	r, err := runplan.Resolve(familySpec(t, "ADM", "", "start_classes: {c: 0, a: 3}"))
	must(t, err)
	a, err := r.Generative.Start()
	must(t, err)
	own := slices.Collect(slices.Chunk(r.Base.Tensor(table), 32))
	if !slices.Equal(a.Tensor(table), slices.Concat(own[3], own[4], own[0], own[4])) {
		t.Error("the rows are not the base's 3, its last, its 0 and its last")
	}
	for keys, want := range map[string]string{
		"start_classes: {d: 0}":                     `"d" is not in data.class_names`,
		"start_classes: {a: 5}":                     "has the classes 0 to 4",
		"start_classes: {a: 1}, base_classes: true": "leave one of them out",
	} {
		if _, err := runplan.Resolve(familySpec(t, "ADM", "", keys)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", keys, err)
		}
	}
}

func TestABaseThatDrawsNoiseIsRefusedBeforeSpending(t *testing.T) {
	t.Parallel()
	p := preparedRun(t, familySpec(t, "MONAI", "private", ""), tinyImages(t, 60, 1))
	if err := checkBase(t.Context(), p); err == nil || !strings.Contains(err.Error(), "are noise before any fine-tuning") {
		t.Errorf("an untrained base: %v", err)
	}
	p.Spec.Data.SkipChecks = []string{config.CheckNoise}
	must(t, checkBase(t.Context(), p))
	p.Spec.Data.SkipChecks = nil
	must(t, p.folder.MarkDone(rundir.MarkAdmitted)) // a run that has begun goes on
	must(t, checkBase(t.Context(), p))
}

// Both kinds of mixture, and the refinement, must map their images to a network's range of 0 to 1 in Python as they do here.
func TestPyTorchStartsFromTheMixturesOnMONAI(t *testing.T) {
	python, base := pythonWithDiffusers(t), t.TempDir()
	must(t, familytest.Untrained(t, "MONAI").Save(base))
	var programs [][]string
	for _, refined := range []bool{false, true} {
		spec, opts := fromMixture(t, 1)
		if refined {
			spec, opts = guided(t, 1, 12)
			spec.Sample.RefineNoise = 1
		}
		spec.Base, spec.Sample.Sampler, spec.Sample.Images, spec.Evaluate.Classifiers = base, "ddim", 600, nil
		opts.TestSeed = new(uint64(1)) // so that the comparison of moments raises no false alarm
		_, err := Run(t.Context(), spec, opts, nil)
		must(t, err)
		share := filepath.Join(opts.Out, "share")
		programs = append(programs, []string{"-c", drawFromMixture, share, filepath.Join(share, "samples.npz")})
	}
	if output, err := pythontest.Run(t, python, ".", programs...); err != nil {
		t.Errorf("%v: %s", err, output)
	}
}
