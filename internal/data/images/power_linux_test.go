package images

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/system/disk"
)

// TestAFolderOutlivesAPowerFailure: where a folder has its name, and a file that was written
// after it is there, all of its pictures are. The file system is one of its own, which stops as
// if its power had failed.
func TestAFolderOutlivesAPowerFailure(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("needs root, to mount a file system")
	}
	dir := t.TempDir()
	file, mounted := filepath.Join(dir, "disk"), filepath.Join(dir, "mounted")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(file, 64<<20); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(mounted, 0o700); err != nil {
		t.Fatal(err)
	}
	mount := func() {
		if out, err := exec.Command("mount", "-o", "loop", file, mounted).CombinedOutput(); err != nil {
			t.Skipf("needs a system that mounts a file as ext4: %v: %s", err, out)
		}
	}
	unmount := func() {
		if out, err := exec.Command("umount", mounted).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	if out, err := exec.Command("mkfs.ext4", "-q", file).CombinedOutput(); err != nil {
		t.Skipf("needs mkfs.ext4: %v: %s", err, out)
	}
	mount()
	const n = 100
	d, err := dataset.NewMemory(1, 8, 8, []string{"a"}, make([]uint8, n*8*8), make([]uint16, n))
	if err != nil {
		t.Fatal(err)
	}
	if err := WriteFolder(filepath.Join(mounted, "images"), d, Remote{}); err != nil {
		t.Fatal(err)
	}
	if err := disk.Write(filepath.Join(mounted, "done"), nil); err != nil {
		t.Fatal(err)
	}
	root, err := os.Open(mounted)
	if err != nil {
		t.Fatal(err)
	}
	const shutdown, withoutItsLog = 0x8004587d, 2 // EXT4_IOC_SHUTDOWN, EXT4_GOING_FLAGS_NOLOGFLUSH
	err = unix.IoctlSetPointerInt(int(root.Fd()), shutdown, withoutItsLog)
	root.Close()
	unmount()
	if err != nil {
		t.Skipf("needs a system whose ext4 can be shut down: %v", err)
	}
	mount()
	defer unmount()
	if !disk.Exists(mounted, "done") {
		t.Fatal("what was written after the folder is lost")
	}
	names, err := filepath.Glob(filepath.Join(mounted, "images", "a", "*.png"))
	if err != nil {
		t.Fatal(err)
	}
	whole := 0
	for _, name := range names {
		if info, err := os.Stat(name); err == nil && info.Size() > 0 {
			whole++
		}
	}
	if len(names) != n || whole != n {
		t.Errorf("of %d pictures %d have a name and %d a content", n, len(names), whole)
	}
}
