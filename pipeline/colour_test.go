package pipeline

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/storage/rundir"
	"github.com/dploda/dploda/pipeline/internal/runplan"
	"github.com/dploda/dploda/pipeline/sampling"
)

// TestPrototypesOfColourImages: a base of RGB images takes prototypes of three
// channels, and a run's shared files hold them and draw its own images.
func TestPrototypesOfColourImages(t *testing.T) {
	t.Parallel()
	base := untrained(t, fmt.Sprintf(tinyPretrainConfig, true), channeledImages(t, 3, 30, 1))
	if base.Config.InChannels != 6 || base.Config.OutChannels != 3 {
		t.Fatalf("the network has %d channels in and %d out", base.Config.InChannels, base.Config.OutChannels)
	}
	folder := filepath.Join(t.TempDir(), "base")
	must(t, base.Save(folder))

	run := tinyRun(t)
	var err error
	run.Spec.Base = folder
	run.Plan, err = runplan.Resolve(run.Spec)
	must(t, err)
	run.train = channeledImages(t, 3, 60, 2)
	run.folder, err = rundir.Open(filepath.Join(t.TempDir(), "run"), "hash", nil)
	must(t, err)
	t.Cleanup(func() { run.folder.Close() })
	m := trained(t, run)
	if n := m.centers().Spec.Pixels(); n != 3*8*8 {
		t.Errorf("a prototype has %d pixels", n)
	}
	must(t, run.saveModel(m))
	if back, err := run.loadModel(); err != nil || !slices.Equal(back.centers().Pixels, m.centers().Pixels) {
		t.Errorf("other prototypes come back, %v", err)
	}
	const n = 6
	own, err := m.Sample(context.Background(), n)
	must(t, err)
	opts := tinyOptions(t, run.folder.Share(), run, n)
	_, err = sampling.Sample(context.Background(), opts, nil)
	must(t, err)
	for i := range n {
		if !bytes.Equal(readImage(t, opts.Out, run, i), own.Image(i)) {
			t.Errorf("image %d is not the run's", i)
		}
	}
}
