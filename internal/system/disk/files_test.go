package disk

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestLockExcludesOthersButLetsThemRead(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	held, err := TryLock(path, 0o600)
	must(t, err)
	_, err = held.WriteString("pid")
	must(t, err)
	if _, err := TryLock(path, 0o600); !errors.Is(err, ErrLocked) {
		t.Fatalf("a second lock: %v", err)
	}
	if content, err := os.ReadFile(path); string(content) != "pid" {
		t.Errorf("the locked file reads as %q, %v", content, err)
	}
	must(t, held.Close())
	held, err = TryLock(path, 0o600)
	must(t, err)
	must(t, held.Close())
}

func TestOnlyCompleteFilesRemain(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "a.json")
	must(t, Write(path, []byte("first")))
	must(t, Write(path, []byte("second")))
	abandoned, err := Begin(filepath.Join(dir, "b"), 0o600)
	must(t, err)
	must(t, abandoned.Cleanup())
	killed, err := Begin(path, 0o600)
	must(t, err)
	must(t, killed.Close())
	must(t, RemovePartial(dir))
	unlinked, err := CreateUnlinked(dir, "spool")
	must(t, err)
	must(t, unlinked.Close())
	must(t, SyncTree(dir))

	entries, _ := os.ReadDir(dir)
	if content, _ := os.ReadFile(path); len(entries) != 1 || string(content) != "second" {
		t.Errorf("the folder holds %v, and the file %q", entries, content)
	}
}

func TestPrivateFilesAreClosedToOthers(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, os.Mkdir("open", 0o755))
	openToAll(t, "open")
	if isPrivate(t, "open") {
		t.Fatal("a folder for everybody counts as private")
	}
	must(t, MakePrivate("open/state/ledger"))
	must(t, Create("open/key", nil, 0o600, ""))
	must(t, Replace("open/token", nil, 0o600))
	for _, path := range []string{"open/state", "open/state/ledger", "open/key", "open/token"} {
		if !isPrivate(t, path) {
			t.Errorf("%s is open to others", path)
		}
	}
	if must(t, Restrict("open")); !isPrivate(t, "open") {
		t.Error("the restricted folder is open to others")
	}
}
