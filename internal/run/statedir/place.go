package statedir

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/internal/system/disk"
)

// placeFile holds the absolute path at which a state folder was last written.
const placeFile = "place"

// RefuseCopy refuses to spend from a state folder that was copied from another one which is still
// on this machine: of what the two spend each would count its own part, and a step that was
// planned before could be noised twice. A copy elsewhere cannot be told from a folder that moved.
// It also refuses a folder whose ledger was restored into another one.
func RefuseCopy(dir string) error {
	if err := refuseSuperseded(dir); err != nil {
		return err
	}
	place, err := disk.ReadAtMost(filepath.Join(dir, placeFile), 1<<16)
	if err != nil {
		return nil // a new folder, or one from before places were kept
	}
	before := string(bytes.TrimSuffix(place, []byte("\n")))
	here, err := os.Stat(dir)
	if err != nil {
		return err
	}
	there, err := os.Stat(before)
	if err != nil || os.SameFile(here, there) {
		return nil
	}
	if !sameSite(dir, before) {
		return nil // another site's, or images that are no secret alone
	}
	// All coordinators of a cluster have one key, and each an id of its own.
	ownID, _ := os.ReadFile(filepath.Join(dir, "ledger", "replica"))
	othersID, _ := os.ReadFile(filepath.Join(before, "ledger", "replica"))
	if !bytes.Equal(ownID, othersID) {
		return nil
	}
	return fmt.Errorf("%s is a copy of the state folder %s, which is still there, and neither would count what the other one spends: "+
		"a ledger is moved, never copied; go on with the one that was used last, and rename the other one", dir, before)
}

// KeepPlace notes where a state folder is, for RefuseCopy.
func KeepPlace(dir string) error {
	place, err := disk.Abs(dir)
	if err != nil {
		return err
	}
	path := filepath.Join(dir, placeFile)
	if known, err := os.ReadFile(path); err == nil && string(known) == place+"\n" {
		return nil
	}
	return disk.Replace(path, []byte(place+"\n"), 0o600)
}

// openSite opens the ledger in a state folder, to write to it.
func openSite(dir string) (*coordinator.Store, error) {
	if err := RefuseCopy(dir); err != nil {
		return nil, err
	}
	store, err := coordinator.OpenStore(dir, nil)
	if err != nil {
		return nil, err
	}
	if err := KeepPlace(dir); err != nil {
		return nil, errors.Join(err, store.Close())
	}
	return store, nil
}
