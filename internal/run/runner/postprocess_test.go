package runner

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/system/disk"
)

// Both runs are stopped as the pilot begins. One then gets the identity that an earlier release would have stored.
func TestWorkersComputeThePilotThatAProcessorWould(t *testing.T) {
	t.Parallel()
	var files [][]byte
	for _, onWorkers := range []bool{true, false} {
		spec, opts := guided(t, 1, 6)
		spec.Workers.Count, opts.TestSeed = 3, new(uint64(1))
		spec.Data.NominalSize, spec.Finetune.Batch = 90, 90
		must(t, dataset.WriteIdx(opts.Data, dataset.Train, barred(t, 90, 2)))
		runUntil := func(stage string) {
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			if _, err := Run(ctx, spec, opts, stageStopper{prefix: stage, stop: stop}); ctx.Err() == nil {
				t.Fatalf("the run ended before the stage %q: %v", stage, err)
			}
		}
		runUntil("post-process the noised results of the earlier phase 'guide' (this costs no ε)")
		if !onWorkers {
			earlier := bytes.Replace(fileOf(t, opts.Out, rundir.IdentityFile), []byte(`,"post_process_on_workers":true`), nil, 1)
			must(t, os.WriteFile(filepath.Join(opts.Out, rundir.IdentityFile), earlier, 0o600))
		}
		runUntil("sample")
		if marked := disk.Exists(opts.Out, "stages", "guide-file"); marked != onWorkers {
			t.Errorf("on workers %v, the pilot is a stage: %v", onWorkers, marked)
		}
		files = append(files, fileOf(t, opts.Out, "share", "guide.safetensors"))
	}
	if !bytes.Equal(files[0], files[1]) {
		t.Error("the workers' guide is not the processor's")
	}
}
