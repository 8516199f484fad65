package coordinator

import (
	"errors"
	"syscall"
	"testing"
)

// TestAReleasedDirectoryIsFree, also while a child process that was just forked shares
// the file, which the second descriptor stands for.
func TestAReleasedDirectoryIsFree(t *testing.T) {
	dir := t.TempDir()
	held, err := lockDirectory(dir)
	if err != nil {
		t.Fatal(err)
	}
	child, err := syscall.Dup(int(held.File.Fd()))
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(child)
	if _, err := lockDirectory(dir); err == nil {
		t.Error("a directory is locked twice")
	}
	if err := held.Close(); err != nil {
		t.Fatal(err)
	}
	again, err := lockDirectory(dir)
	if err != nil {
		t.Fatal(err)
	}
	if err := again.Close(); err != nil {
		t.Error(err)
	}
}

// TestAFileSystemWithoutLocks is not taken for another process.
func TestAFileSystemWithoutLocks(t *testing.T) {
	for err, inUse := range map[error]bool{syscall.EWOULDBLOCK: true, syscall.ENOSYS: false, syscall.ENOLCK: false} {
		said := notLocked("state", "12", err)
		if errors.Is(said, ErrInUse) != inUse || !inUse && !errors.Is(said, err) {
			t.Errorf("%v: %v", err, said)
		}
	}
}
