package emulation

import (
	"context"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

// TestTagged runs the tests of the current folder's package that need the build tag
// cuda, with further arguments of 'go test'.
func TestTagged(t *testing.T, args ...string) {
	t.Helper()
	for _, tool := range []string{"go", "g++"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skipf("the CUDA device is tested on the processor, by an emulation that needs %s, which is not installed", tool)
		}
	}
	// Go keeps the result of this test until a file that it has looked at changes.
	err := filepath.WalkDir(filepath.Join(folder(), ".."), func(_ string, _ fs.DirEntry, err error) error { return err })
	if err != nil {
		t.Fatal(err)
	}
	NeedModule(t)
	cmd := exec.Command("go", append([]string{"test", "-vet=off", "-tags", "cuda"}, args...)...)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// NeedModule fetches the one module that only the tag cuda needs, which `go test
// ./...` does not. Where it cannot be had, the test is skipped.
func NeedModule(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if out, err := exec.CommandContext(ctx, "go", "mod", "download", "github.com/ebitengine/purego").CombinedOutput(); err != nil {
		t.Skipf("the CUDA device needs a module that is not here and cannot be fetched; run 'go mod download' once: %v\n%s", err, out)
	}
}
