package emulation

import (
	"context"
	"os/exec"
	"testing"
	"time"
)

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
