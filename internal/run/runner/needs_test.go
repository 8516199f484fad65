package runner

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runner/rundata"
	"github.com/dploda/dploda/internal/run/runner/tasks"
	"github.com/dploda/dploda/internal/run/setup/admission"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/privacy"
)

// A share without its score would tell that the erased image had been among the run's.
func TestARunThatLacksAnImageGivesNoShareUntilItIsClosed(t *testing.T) {
	t.Parallel()
	spec := tinySpec(t, "batch: 16", "batch: 36", "evaluate:", "score: {held_out: 0.4, epsilon: 3}\nevaluate:")
	o := onPrivate(t, tinyImages(t, 60, 2))
	ctx, stop := context.WithCancel(t.Context())
	if _, err := Run(ctx, spec, o, &stopped{end: stop}); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	o.Data = onPrivate(t, tinyImages(t, 59, 2)).Data
	statement := filepath.Join(o.Out, "share", "privacy.json")
	if _, err := Run(t.Context(), spec, o, nil); err == nil || !strings.Contains(err.Error(), "dploda ledger close") || disk.Exists(statement) {
		t.Fatalf("without one of its images: %v", err)
	}
	id := admission.SiteLedger(o.State).Runs[0].Admit.Run
	must(t, statedir.CloseRun(o.State, id.String()))
	_, err := Run(t.Context(), spec, o, nil)
	must(t, err)
	_, err = privacy.Verify(statement, "")
	must(t, err)
	if disk.Exists(o.State, id.String()+".key") {
		t.Error("the run has a statement, and still its sampling secret")
	}
}

// patients is a folder with two images of each of 12 patients, one of which is the same test card, and a run on it.
func patients(t *testing.T) (_ *config.RunSpec, _ RunOptions, write func(patient, name string, shade int)) {
	o := RunOptions{Out: t.TempDir(), State: t.TempDir(), Data: t.TempDir()}
	_, err := statedir.RegisterDomain(o.State, statedir.DomainSpec{Name: "tiny", Epsilon: 9, Delta: 1e-5, Unit: "group", Adjacency: config.AddRemove})
	must(t, err)
	write = func(patient, name string, shade int) {
		path := filepath.Join(o.Data, patient, name+".pgm")
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(t, os.WriteFile(path, fmt.Appendf(nil, "P2 2 2 255 0 255 90 %d\n", shade), 0o600))
	}
	for i := range 12 {
		patient := fmt.Sprintf("%c/p%d", 'a'+i%3, 10+i)
		write(patient, "scan", 10+9*i)
		write(patient, "card", 0)
	}
	const data = "kind: folder, paths: CLASS/*/*, unit_folder: 1, copies: once, transform: {resize: [8, 8]}"
	return tinySpec(t, "kind: idx", data, "nominal_size: 60", "nominal_size: 12", "batch: 16", "batch: 12",
		"[noise]", "[noise, copies, people]"), o, write
}

func TestAnUnfinishedRunKeepsToTheImagesThatItBeganWith(t *testing.T) {
	t.Parallel()
	spec, o, write := patients(t)
	ctx, end := context.WithCancel(t.Context())
	if _, err := Run(ctx, spec, o, &stopAt{step: 1, end: end}); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	write("a/p00", "card", 0) // a new patient, who comes first and has an image of all the others
	write("a/p00", "scan", 3)
	write("a/p01", "card", 0) // a copy of p13, which is counted in its place
	write("a/p01", "scan", 37)
	write("b/p11", "later", 5)
	must(t, os.Rename(filepath.Join(o.Data, "c/p12/scan.pgm"), filepath.Join(o.Data, "c/p12/renamed.pgm")))

	write("a/p10", "scan", 7)
	if _, err := Run(t.Context(), spec, o, nil); err == nil || !strings.Contains(err.Error(), "dploda ledger close") {
		t.Fatalf("with an image that has changed: %v", err)
	}
	write("a/p10", "scan", 10)

	p := preparedRun(t, spec, tinyImages(t, 3, 2))
	p.opts, p.source = o, newSource(spec, o, newExecutor(spec, o))
	*p.identity, _ = rundir.ReadIdentity(o.Out)
	must(t, p.openImages())
	if images, units := p.data.Train.Images.Len(), p.data.Train.Units.Len(); images != 24 || units != 12 {
		t.Errorf("it reads %d images of %d patients", images, units)
	}
	job, err := jobOf(p)
	must(t, err)
	_, err = new(tasks.Provider).New(job) // a worker of its own process, which compares the images and their order
	must(t, err)

	report, err := Run(t.Context(), spec, o, nil)
	must(t, err)
	if report.Steps != spec.Finetune.Steps {
		t.Error(report.Summary(o.Out))
	}
}

// stoppedOnPatients returns a run on patients that has taken one step, and prepares it again.
func stoppedOnPatients(t *testing.T) (_ *prepared, write func(patient, name string, shade int)) {
	spec, o, write := patients(t)
	ctx, end := context.WithCancel(t.Context())
	if _, err := Run(ctx, spec, o, &stopAt{step: 1, end: end}); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	p := preparedRun(t, spec, tinyImages(t, 3, 2))
	p.opts, p.exec = o, newExecutor(spec, o)
	p.source = newSource(spec, o, p.exec)
	*p.identity, _ = rundir.ReadIdentity(o.Out)
	must(t, p.openImages())
	return p, write
}

func TestARunWithoutAnInventoryFindsItsImagesByTheirTags(t *testing.T) {
	t.Parallel()
	p, write := stoppedOnPatients(t)
	p.identity.Inventory = nil
	write("a/p00", "card", 0) // comes before its equals
	write("a/p00", "scan", 3)
	write("b/p11", "later", 5)
	must(t, p.openImages())
	if n := len(p.data.Train.Added()); n != 3 {
		t.Errorf("it leaves out %d images", n)
	}
	write("a/p10", "scan", 7)
	if err := p.openImages(); err == nil || !strings.Contains(err.Error(), "not those that this run began with") {
		t.Errorf("with an image that has changed: %v", err)
	}
}

func TestAWorkerThatRestartsFindsItsImagesInItsGrownCopy(t *testing.T) {
	t.Parallel()
	p, write := stoppedOnPatients(t)
	job, err := newJob(p, p.Spec)
	must(t, err)
	v, kept := new(verifier), t.TempDir()
	must(t, (&replicated{replica: v}).requireProof(p, job))
	join := func(folder string) error {
		w := &tasks.Provider{KeepImages: folder, FindBase: func(base string) (string, error) { return base, nil }}
		digest, err := w.Digest(v.challenge, false)
		must(t, err)
		if v.job(digest) == nil {
			return errors.New("refused")
		}
		_, err = w.New(v.job(digest))
		return err
	}
	must(t, join(kept))
	write("a/p00", "scan", 3)
	must(t, join(kept))
}

func TestABegunRunPassesOverNewFilesThatItCannotUse(t *testing.T) {
	t.Parallel()
	spec, dir := smallFolder(t)
	source := rundata.Source{Spec: spec, Folder: dir}
	begun, err := source.Open()
	must(t, err)
	id := begun.Describe([]byte("key"))
	writeSmallImage(t, filepath.Join(dir, "train", "new class"), 20)
	writeSmallImage(t, filepath.Join(dir, "train", "a", "2027"), 21)
	must(t, os.WriteFile(filepath.Join(dir, "train", "b", "half.pgm"), []byte("P2 2"), 0o600))
	if _, err := source.Open(); err == nil {
		t.Error("a new run takes the folder")
	}
	source.Reader.Begun = true
	for _, damaged := range []bool{false, true} {
		if damaged {
			must(t, os.Truncate(filepath.Join(dir, "train", "a", "Smith0.pgm"), 4))
		}
		data, err := source.Open()
		must(t, err)
		if goesOn := data.AsBegun(id) != nil; goesOn == damaged || data.Unusable == nil {
			t.Errorf("with one of its own files damaged (%v), it goes on: %v", damaged, goesOn)
		}
	}
}

func TestAnAddedCopyDoesNotBlockAResume(t *testing.T) {
	t.Parallel()
	spec, o, write := patients(t)
	spec.Data.UnitFolder, spec.Data.UnitPattern = 0, "UNIT_*"
	must(t, errors.Join(os.RemoveAll(o.Data), os.Mkdir(o.Data, 0o700)))
	for i := range 13 {
		write(fmt.Sprintf("%c/all", 'a'+i%3), fmt.Sprintf("p%d_scan", i), 10+9*i)
	}
	spec.Data.SkipChecks = append(spec.Data.SkipChecks, config.CheckGrouping)
	ctx, end := context.WithCancel(t.Context())
	if _, err := Run(ctx, spec, o, &stopAt{step: 1, end: end}); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	write("a/all", "p99_scan", 10) // counted once, so that the fingerprint stays
	write("a/all", "copy", 10)     // of no unit
	_, err := Run(t.Context(), spec, o, nil)
	must(t, err)
}
