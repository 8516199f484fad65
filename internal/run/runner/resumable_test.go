package runner

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/persons"
	"github.com/dploda/dploda/internal/run/setup/admission"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/model/denoiser"
)

func TestVerifyFindsWhatStopsAResumeAndAnExportHasTheRest(t *testing.T) {
	t.Parallel()
	spec, o, write := patients(t)
	images, err := filepath.Glob(filepath.Join(o.Data, "*", "*", "*"))
	must(t, err)
	var cohort []string
	for _, path := range images {
		name, _ := filepath.Rel(o.Data, path)
		cohort = append(cohort, filepath.ToSlash(name))
	}
	beside := t.TempDir()
	spec.Data.Manifest, spec.Data.Cohort = filepath.Join(beside, "run"+config.ManifestEnding), filepath.Join(beside, "run.cohort"+config.ManifestEnding)
	must(t, errors.Join(inputs.WriteManifest(spec.Data, o.Data, spec.Data.Manifest), inputs.WriteCohort(spec.Data.Cohort, dataset.Cohort{dataset.Train: cohort})))
	o.Base = t.TempDir()
	must(t, os.CopyFS(o.Base, os.DirFS(spec.Base)))
	ctx, end := context.WithCancel(t.Context())
	if _, err := Run(ctx, spec, o, &stopAt{step: 1, end: end}); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	write("a/p00", "scan", 3) // which stops nothing

	for lost, want := range map[string]string{
		"": "", images[0]: "cannot be used", spec.Data.Manifest: "data.manifest", spec.Data.Cohort: "cannot be used",
		o.Data: "data folder", o.Out: "run's folder", filepath.Join(o.Out, rundir.IdentityFile): "backups",
		filepath.Join(o.Out, rundir.ConfigFile): "backups", filepath.Join(o.Base, denoiser.WeightsFile): denoiser.WeightsFile,
	} {
		away := filepath.Join(beside, "away")
		_ = os.Rename(lost, away) // the first case loses nothing
		l, err := VerifyCheckpoints(t.Context(), o.State)
		must(t, err)
		if got := strings.Join(l.Obstacles, "\n"); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("without %q: %q, want %q", lost, got, want)
		}
		_ = os.Rename(away, lost)
	}

	write("a/p10", "scan", 7)
	if l, err := VerifyCheckpoints(t.Context(), o.State); err != nil || len(l.Obstacles) != 1 || !strings.Contains(l.Obstacles[0], "not those that this run began with") {
		t.Errorf("with an image that has changed: %+v, %v", l, err)
	}
	write("a/p10", "scan", 10)

	file := filepath.Join(t.TempDir(), "export")
	_, err = statedir.ExportCheckpoint(statedir.CheckpointExport{State: o.State, Out: file})
	must(t, errors.Join(err, os.RemoveAll(beside), os.RemoveAll(o.Out)))
	if again, err := statedir.ExportCheckpoint(statedir.CheckpointExport{State: o.State, Out: file + "2"}); err != nil || len(again.Notes) != 2 {
		t.Errorf("an export without the lists: %+v, %v", again, err)
	}
	must(t, os.RemoveAll(o.State))
	_, err = statedir.RestoreCheckpoint(statedir.CheckpointRestore{File: file, State: o.State, Run: o.Out, Lost: "0"})
	must(t, err)
	spec, err = config.ReadRun(filepath.Join(o.Out, rundir.ConfigFile)) // the owner's own config is lost too
	must(t, err)
	spec.Data.RecoverLists(filepath.Join(o.Out, "private"))
	_, err = Run(t.Context(), spec, o, nil)
	must(t, err)
}

func TestALaterRunIsHeldToTheFirstOnesRecord(t *testing.T) {
	t.Parallel()
	spec, o, write := patients(t)
	spec.Privacy.Epsilon = 2
	admitted := func() error {
		o.Out = t.TempDir()
		ctx, end := context.WithCancel(t.Context())
		_, err := Run(ctx, spec, o, &stopAt{step: 1, end: end})
		if errors.Is(err, context.Canceled) {
			return nil
		}
		return err
	}
	must(t, admitted())
	spec.Finetune.Batch = 6
	write("b/p99", "card", 0) // p10 of class a
	write("b/p99", "scan", 10)
	if err := admitted(); !errors.Is(err, persons.Redirected) || !strings.Contains(inputs.ForOwner(err), "a/p10/scan.pgm") {
		t.Fatalf("with a copy that contradicts a patient: %v", err)
	}
	spec.Finetune.Batch = 12
	must(t, os.RemoveAll(filepath.Join(o.Data, "b", "p99")))

	view := admission.SiteLedger(o.State)
	first := view.Runs[0].Admit
	store, err := tags.Open(o.State, 1)
	must(t, err)
	record, err := store.Read(first.Version)
	record.Units = nil // as earlier releases stored it
	must(t, errors.Join(err, store.Prepare(first.Version, record), store.Confirm(first.Version)))
	if alone := statedir.Unrecorded(o.State, view, first.Domain); alone != nil {
		t.Errorf("the only run is doubted: %v", alone)
	}
	o.Out = t.TempDir()
	_, err = Run(t.Context(), spec, o, nil)
	must(t, err)
	text, err := os.ReadFile(filepath.Join(o.Out, "share", "PRIVACY.md"))
	if err != nil || !strings.Contains(string(text), "did: "+first.Run.String()+".") {
		t.Errorf("the statement does not name the run that dploda could not check against (%v)", err)
	}
}
