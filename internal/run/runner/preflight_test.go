package runner

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/owner"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/results"
)

// A refused run spends nothing, so the domain still has room for the overruled one. Once that has
// begun it goes on without the key, as a run of an earlier release does.
func TestTheCheckRefusesOnlyNewRuns(t *testing.T) {
	t.Parallel()
	opts := RunOptions{Out: filepath.Join(t.TempDir(), "run"), Data: t.TempDir(), State: t.TempDir()}
	_, err := statedir.RegisterDomain(opts.State, statedir.DomainSpec{Name: "tiny", Epsilon: 8.2, Delta: 1e-5, Unit: "image", Adjacency: "add-remove"})
	must(t, err)
	must(t, dataset.WriteIdx(opts.Data, dataset.Train, tinyImages(t, 6, 2)))
	spec := tinySpec(t, "count: 2", "count: 1", "batch: 16", everyone)
	if _, err := Run(t.Context(), spec, opts, nil); !errors.As(err, new(*owner.Error)) || disk.Exists(opts.Out, "share") {
		t.Fatalf("6 images of 60: %v, or share/ is left", err)
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	spec.Data.SkipChecks, opts.Spent = []string{config.CheckNominalSize, config.CheckNoise}, func(ledger.View) { stop() }
	if _, err := Run(ctx, spec, opts, nil); !errors.Is(err, context.Canceled) {
		t.Fatalf("overruled and stopped: %v", err)
	}
	spec.Data.SkipChecks = nil
	_, err = Run(t.Context(), spec, opts, nil)
	must(t, err)
	if s, err := results.ReadStatement(filepath.Join(opts.Out, "share")); err != nil || !slices.Equal(s.Settings.ClassNames, spec.Data.ClassNames) {
		t.Errorf("the statement does not list the declared classes (%v)", err)
	}
}

// A coordinator's error enters the raft log.
func TestACoordinatorKeepsTheDetailsOfARefusal(t *testing.T) {
	folder, err := rundir.New(t.TempDir())
	must(t, err)
	defer folder.Close()
	s := &session{workspace: workspace{folder: folder}, exec: newExecutor(new(config.RunSpec), RunOptions{Replica: withWorkers{}})}
	said := tidyRefusal(s, &owner.Error{Public: "refused", Summary: "secret cause", Detail: "secret name"}).Error()
	kept, err := os.ReadFile(folder.Private(owner.NotesFile))
	if err != nil || !strings.Contains(string(kept), "secret name") || strings.Contains(said, "secret") || !strings.Contains(said, owner.NotesFile) {
		t.Errorf("it says %q and keeps %q (%v)", said, kept, err)
	}
}
