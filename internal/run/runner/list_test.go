package runner

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/pipeline/privacy"
)

// ledgerHolder has the ledger until a run says that it waits for it.
type ledgerHolder struct {
	watch.Quiet
	store *coordinator.Store
}

func (h ledgerHolder) Note(text string) {
	if strings.HasPrefix(text, "waiting until") {
		h.store.Close()
	}
}

func TestARunListsOnlyItsOwnFilesAndRecordsTheList(t *testing.T) {
	t.Parallel()
	spec, o := tinySpec(t), onPrivate(t, tinyImages(t, 60, 2))
	share := filepath.Join(o.Out, "share")
	// finish repeats the last stage, as after a kill just before its mark.
	finish := func(obs watch.Observer) (string, error) {
		must(t, os.RemoveAll(filepath.Join(o.Out, "stages", rundir.StageReport)))
		_, err := Run(t.Context(), spec, o, obs)
		must(t, err)
		v, err := privacy.VerifyAny(share, nil)
		return v.Text(), err
	}
	if text, err := finish(nil); err != nil || !strings.Contains(text, "as the ledger has it") {
		t.Fatal(text, err)
	}
	if text := string(fileOf(t, share, "PRIVACY.md")); !strings.Contains(text, "has not seen the private images") {
		t.Error(text)
	}

	foreign := []string{"0001.png", "images/a/999999.png", "images/c/000000.png", "patients.json"}
	for _, name := range foreign {
		must(t, os.WriteFile(filepath.Join(share, name), nil, 0o600))
	}
	store, err := coordinator.OpenStore(o.State, nil)
	must(t, err)
	if text, err := finish(ledgerHolder{store: store}); err != nil || !strings.Contains(text, "as the ledger has it") {
		t.Error(text, err)
	}
	for _, name := range foreign {
		if disk.Exists(share, name) || !disk.Exists(o.Out, "private", "set-aside", name) {
			t.Errorf("%s was not set aside", name)
		}
	}

	o.State = filepath.Join(t.TempDir(), "elsewhere")
	_, _ = finish(nil)
	if text := string(fileOf(t, share, "PRIVACY.md")); !strings.Contains(text, "could not record") || disk.Exists(o.State, "ledger") {
		t.Errorf("away from its ledger:\n%s", text)
	}
}
