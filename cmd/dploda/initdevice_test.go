package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device/choice"
)

// The impossible ε ends init after it has chosen its device, and before it takes seconds to time it.
func TestInitNeedsNotTheClustersDevice(t *testing.T) {
	t.Setenv(choice.Variable, "cuda:99")
	code, _, stderr := run(t, "init", privateImages(t, 11), "--nominal-size", "300", "--hours", "1", "--epsilon", "0", "--out", filepath.Join(t.TempDir(), "run.yaml"))
	if !strings.Contains(stderr, "--epsilon must be") || !strings.Contains(stderr, "times are those of the processor") {
		t.Errorf("exit code %d\n%s", code, stderr)
	}
}
