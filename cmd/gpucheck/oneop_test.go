//go:build cuda && linux

package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device/cuda/emulation"
	"github.com/dploda/dploda/internal/device/cuda/kernels"
)

// TestOneOp: the emulation takes any cubin, and runs its own kernels.
func TestOneOp(t *testing.T) {
	cubin := filepath.Join(t.TempDir(), "tuned.cubin")
	image, err := kernels.Image(9, 0)
	if err := errors.Join(err, os.WriteFile(cubin, image, 0o600)); err != nil {
		t.Fatal(err)
	}
	for op, kernel := range map[string]string{"attention 2 9 5 2 40": "attention_keys_48_bf16", "convolution 2 16 16 4 3 12": "convolution_wgmma_32_16", "norm 2 16 4 2": "group_norm_bf16_kept"} {
		var out bytes.Buffer
		var r opReport
		if err := run(t.Context(), []string{"--driver", emulation.Library(t), "--small", "--op", op, "--cubin", cubin}, &out); err != nil {
			t.Fatal(op, err)
		}
		if err := json.Unmarshal(out.Bytes(), &r); err != nil || !slices.Contains(r.Kernels, kernel) || r.Error == 0 || r.Forward == 0 || r.Backward == 0 {
			t.Errorf("%s: %s (%v)", op, &out, err)
		}
	}

	s, err := newTestbed(&options{driver: emulation.Library(t)})
	if err != nil {
		t.Fatal(err)
	}
	l, _, _ := opList("norm 1 8 2 1")
	if _, err := s.opError(l, [][]float32{make([]float32, 32), make([]float32, 64)}); err == nil || !strings.Contains(err.Error(), "is wrong by 1 of its norm") {
		t.Errorf("a kernel that gives zeros: %v", err)
	}
}
