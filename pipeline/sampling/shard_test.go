package sampling

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/dataset"
)

func inShard(opts SampleOptions, index, count int) SampleOptions {
	opts.Shard = &Shard{index, count}
	return opts
}

func TestShardsAtOnceMakeOneDataSet(t *testing.T) {
	t.Parallel()
	opts, before := tinyShare(t, asLoDA, true).options(t, 0), 0
	for _, n := range []int{20, 100} { // at first some shards have nothing to draw
		opts.Images = &n
		var group errgroup.Group
		reports := make([]*SampleReport, 4)
		for i := range reports {
			group.Go(func() (err error) {
				reports[i], err = Sample(t.Context(), inShard(opts, i, len(reports)), nil)
				return err
			})
		}
		must(t, group.Wait())
		for i, r := range reports {
			if before += r.Drawn; r.Drawn > 32 {
				t.Errorf("shard %d drew %d of %d images", i, r.Drawn, n)
			}
		}
		if before != n {
			t.Errorf("%d images were drawn, not %d", before, n)
		}
		sameAsOneCall(t, opts)
	}
}

func TestShardsAreCopiedTogetherAndALostOneIsDrawn(t *testing.T) {
	t.Parallel()
	opts := tinyShare(t, asLoDA, true).options(t, 96)
	other := inShard(opts, 3, 3)
	other.Out = t.TempDir()
	if mustSample(t, inShard(opts, 1, 3)).Complete || mustSample(t, other).Complete {
		t.Error("one shard has completed the set")
	}
	for name, content := range contents(t, other.Out) {
		path := filepath.Join(opts.Out, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o755))
		must(t, os.WriteFile(path, []byte(content), 0o644))
	}
	if drawn := mustSample(t, opts).Drawn; drawn != 32 {
		t.Errorf("%d images were drawn", drawn)
	}
	sameAsOneCall(t, opts)
}

func TestARunningShardKeepsItsFolder(t *testing.T) {
	t.Parallel()
	opts := tinyShare(t, asLoDA, true).options(t, 32)
	running, larger, refused := inShard(opts, 0, 2), inShard(opts, 1, 2), 0
	larger.Images = new(64)
	running.Drawn = func(dataset.Dataset) {
		for _, other := range []SampleOptions{opts, larger, inShard(opts, 2, 2)} {
			if _, err := Sample(t.Context(), other, nil); err != nil && strings.Contains(err.Error(), "wait until") {
				refused++
			}
		}
	}
	if mustSample(t, running); refused != 3 {
		t.Errorf("%d of 3 were refused", refused)
	}
}
