package statedir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// TestACopiedLedgerDoesNotGoOn while the one that it was copied from is there. One that was moved
// does, and so does another site's where the first one was.
func TestACopiedLedgerDoesNotGoOn(t *testing.T) {
	root := t.TempDir()
	first, second := filepath.Join(root, "first"), filepath.Join(root, "second")
	register := func(dir, name string) error {
		_, err := RegisterDomain(dir, DomainSpec{Name: name, Epsilon: 1, Delta: 1e-5, Unit: "image", Adjacency: "add-remove"})
		return err
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(register(first, "a"))
	must(os.WriteFile(filepath.Join(first, "site.key"), []byte("the first site's"), 0o600))
	must(os.CopyFS(second, os.DirFS(first)))
	if err := register(second, "b"); err == nil {
		t.Error("the copy goes on beside the original")
	}
	if _, err := ReadLedger(second); err != nil {
		t.Errorf("the copy cannot be read: %v", err)
	}
	must(register(first, "b"))

	must(os.WriteFile(filepath.Join(first, "site.key"), []byte("another site's"), 0o600))
	must(register(second, "b"))
	must(os.Rename(second, first+" moved"))
	must(register(first+" moved", "c"))
}

// TestAnotherCoordinatorWhereOneWas moved from is no copy, though they have one site's key.
func TestAnotherCoordinatorWhereOneWas(t *testing.T) {
	root := t.TempDir()
	moved, here := filepath.Join(root, "moved"), filepath.Join(root, "here")
	for dir, id := range map[string]string{moved: "c1-00000001\n", here: "c2-00000002\n"} {
		if err := errors.Join(os.MkdirAll(filepath.Join(dir, "ledger"), 0o700), os.WriteFile(filepath.Join(dir, "ledger", "replica"), []byte(id), 0o600),
			os.WriteFile(filepath.Join(dir, "site.key"), []byte("one cluster's"), 0o600), os.WriteFile(filepath.Join(dir, placeFile), []byte(here+"\n"), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	if err := RefuseCopy(moved); err != nil {
		t.Error(err)
	}
}
