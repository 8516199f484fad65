package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device/choice"
)

func TestInitNeedsNotTheClustersDevice(t *testing.T) {
	t.Setenv(choice.Variable, "cuda:99")
	code, _, stderr := run(t, "init", privateImages(t, 11), "--nominal-size", "300", "--size", "32", "--out", filepath.Join(t.TempDir(), "run.yaml"))
	if code != 0 || !strings.Contains(stderr, "times are those of the processor") {
		t.Errorf("exit code %d\n%s", code, stderr)
	}
}
