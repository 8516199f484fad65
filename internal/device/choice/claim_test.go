package choice

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// TestOneWorkerOnAGPU: under Slurm every job's GPU has the number 0, and the runtime folder is
// one of the login node.
func TestOneWorkerOnAGPU(t *testing.T) {
	for name, runtimeDir := range map[string]string{"desktop": t.TempDir(), "Slurm": filepath.Join(t.TempDir(), "absent"), "none": ""} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("XDG_RUNTIME_DIR", runtimeDir)
			t.Setenv("TMPDIR", t.TempDir())
			t.Setenv("CUDA_VISIBLE_DEVICES", "0")
			claim := func(gpu int, uuid string) error {
				return (&Device{cards: []card{{GPU: driver.GPU{Ordinal: gpu, UUID: uuid}}}}).Claim()
			}
			for _, uuid := range []string{"a1", "b2"} {
				if err := claim(0, uuid); err != nil {
					t.Errorf("the first worker of GPU %s: %v", uuid, err)
				}
			}
			if err := claim(3, "a1"); err == nil || !strings.Contains(err.Error(), "computes on GPU 3 already: give each its own with --device cuda:N") {
				t.Errorf("a second worker, which knows the GPU by another number: %v", err)
			}
			for range 2 {
				if err := CPU().Claim(); err != nil {
					t.Error(err)
				}
			}
		})
	}
}
