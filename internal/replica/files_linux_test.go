package replica

import (
	"errors"
	"syscall"
	"testing"
)

// Not parallel: the limit on a file's size holds for the whole process.
func TestALogThatIsCutShortAsItIsMadeIsNone(t *testing.T) {
	var usual syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_FSIZE, &usual); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	limiting := syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: 8192, Max: usual.Max})
	_, cut := openLog(dir)
	if err := errors.Join(limiting, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &usual)); err != nil {
		t.Fatal(err)
	}
	if !errors.Is(cut, syscall.EFBIG) || HasLog(dir) {
		t.Fatalf("after the error %v, there is a log: %t", cut, HasLog(dir))
	}
	store, err := openLog(dir)
	if err != nil {
		t.Fatal(err)
	}
	if err := store.Close(); err != nil || !HasLog(dir) {
		t.Errorf("the second attempt leaves no log: %v", err)
	}
}
