package runner

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/storage/disk"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/pipeline/sampling"
)

// A folder with all three origins: class c is too small for the teacher and the clusters, and is drawn.
func TestTheFolderSaysWhatItHolds(t *testing.T) {
	t.Parallel()
	spec, opts := distilling(t)
	opts.TestSeed, opts.State = nil, registered(t, 10, 1e-5)
	spec.Data.Public, spec.Privacy.Domain, spec.Evaluate.Classifiers = false, "tiny", nil
	spec.Data.NominalSize, spec.Finetune.Batch, spec.Distill.Clusters, spec.Teacher.LeastLikeness = 800, 800, 1, 0
	spec.Data.SkipChecks = []string{"empty_class"}
	// The noise is real: c counts as known if it adds 4σ to one of two counts, with probability 1e-4.
	must(t, dataset.WriteIdx(opts.Data, dataset.Train, withoutLastClass(barred(t, 1200, 2))))
	report, err := Run(t.Context(), spec, opts, nil)
	must(t, err)

	const counts = "40 drawn, 10 distilled and 70 public images"
	if !strings.Contains(report.Sentence(), counts) || !strings.Contains(report.Summary(""), counts) {
		t.Errorf("the report says %q", report.Sentence())
	}
	base, err := pretrained.Load(spec.Base)
	must(t, err)
	everywhere := []string{base.Encoder.Hash, base.Knowledge, "licence: CC0", "70 of the images in this folder are not synthetic", "a noised count", "no exact accuracy"}
	for file, wanted := range map[string][]string{
		results.StatementTextFile: append(everywhere, counts), results.StatementFile: everywhere, results.PageFile: {counts, "synthetic and public images"},
	} {
		for _, want := range wanted {
			if !bytes.Contains(fileOf(t, opts.Out, "share", file), []byte(want)) {
				t.Errorf("%s does not say %q", file, want)
			}
		}
	}

	var table, array strings.Builder
	for i := range spec.Sample.Images {
		origin := results.OriginPublic
		if i%3 == 2 {
			origin = results.OriginDrawn
		} else if i/3 < spec.Distill.PerClass {
			origin = results.OriginDistilled
		}
		file := fmt.Sprintf("%c/%06d.png", 'a'+i%3, i)
		if !disk.Exists(opts.Out, "share", "images", file) {
			t.Fatalf("there is no %s", file)
		}
		fmt.Fprintf(&table, "%s,%s\n", file, origin)
		array.WriteString(origin)
	}
	again := t.TempDir()
	_, err = sampling.Sample(t.Context(), sampling.SampleOptions{Files: sampling.SharedFiles{Run: opts.Out}, Out: again, Formats: []string{sampling.FormatNPZ, sampling.FormatFolder}}, nil)
	must(t, err)
	for _, folder := range []string{filepath.Join(opts.Out, "share"), again} {
		if got := string(fileOf(t, folder, "images", "origins.csv")); got != "file,origin\n"+table.String() {
			t.Errorf("origins.csv begins\n%.600s", got)
		}
		archive, err := zip.OpenReader(filepath.Join(folder, "samples.npz"))
		must(t, err)
		defer archive.Close()
		stored, err := fs.ReadFile(archive, "origins.npy")
		must(t, err)
		if header, text, _ := strings.Cut(string(stored), "\n"); !strings.Contains(header, "'<U9'") || strings.ReplaceAll(text, "\x00", "") != array.String() {
			t.Errorf("the array origins begins %.300q", stored)
		}
	}
}
