package cluster

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/format/bases"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/model/pretrained"
)

// TestBasesAreKeptWhileAJobNeedsThem: also for a job that was stopped, which may
// go on; after the last such job's end the folder goes, and the pieces unless a run may be sampled from.
func TestBasesAreKeptWhileAJobNeedsThem(t *testing.T) {
	t.Parallel()
	t.Run("base of a run", func(t *testing.T) {
		testKeepsBase(t, jobs.Run, "name: toy\ndata: {kind: folder, public: true, class_names: [a, b], nominal_size: 40}\nbase: %s\nfinetune: {batch: 8, steps: 3}\n")
	})
	t.Run("start of a pre-training", func(t *testing.T) {
		testKeepsBase(t, jobs.Pretrain, strings.Replace(publicConfig, "folder: %q", "folder: /nowhere", 1)+"start: %s\n")
	})
}

func testKeepsBase(t *testing.T, kind jobs.Kind, text string) {
	n, _ := testNode(t)
	ctx := t.Context()
	base, err := pretrained.Open(testBase, "")
	if err != nil {
		t.Fatal(err)
	}
	for k := range base.Pieces() {
		b, err := base.Piece(k)
		if err == nil {
			err = n.bases.PutBlob(ctx, b)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := n.bases.PutBlob(ctx, base.Encode()); err != nil {
		t.Fatal(err)
	}
	propose := func(entries ...jobs.Entry) {
		t.Helper()
		for _, e := range entries {
			if _, err := n.store.ProposeJob(e); err != nil {
				t.Fatal(err)
			}
		}
	}
	job := jobs.ID{1}
	config := fmt.Sprintf(text, base.Hash().Name())
	propose(jobs.Submit{Job: job, Name: "toy", Kind: kind, Public: true, Config: config, By: "op", Time: time.Now().Unix()})
	folder, err := n.bases.folder(ctx, base.Hash().Name())
	if err != nil {
		t.Fatal(err)
	}
	loaded, err := pretrained.Load(folder)
	if err != nil || loaded.Layout().Height == 0 {
		t.Fatal(err)
	}
	there := func() (files int) { // that are old
		t.Helper()
		then := time.Now().Add(-24 * time.Hour)
		for _, dir := range []string{"bases", "base-folders"} {
			err := filepath.WalkDir(filepath.Join(string(n.dir), dir), func(path string, d os.DirEntry, err error) error {
				if err == nil && !strings.HasPrefix(d.Name(), ".") {
					files++
					err = os.Chtimes(path, then, then)
				}
				return err
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		return files
	}
	before := there()
	sweep := func() {
		t.Helper()
		if err := n.bases.sweep(ctx); err != nil {
			t.Fatal(err)
		}
	}
	sweep()
	propose(jobs.StopJob{Job: job})
	sweep()
	begin := jobs.Begin{Job: job}
	if kind == jobs.Run {
		begin.Run = job
	}
	propose(jobs.StartJob{Job: job}, begin)
	sweep()
	if now := there(); now != before {
		t.Errorf("%d of %d files are left while the job needs them", now, before)
	}
	propose(jobs.Finish{Job: job, Outcome: jobs.Complete, Text: "complete"})
	sweep()
	want := 2 // the two folders themselves
	if kind == jobs.Run {
		want += len(base.Pieces()) + 1
	}
	if now := there(); now != want {
		t.Errorf("%d of %d files are left after the job", now, before)
	}
}

// TestAWorkerFetchesWhatItsJobNames: and nothing by another kind of name. Its
// cache is made once it is needed.
func TestAWorkerFetchesWhatItsJobNames(t *testing.T) {
	o := WorkerOptions{Cache: filepath.Join(t.TempDir(), "cache"), Log: slog.New(slog.DiscardHandler)}
	w := newWorkerBases(t.Context(), o, nil)
	for _, name := range []string{"builtin:demo", "/srv/base"} {
		if got, err := w.find(name); got != name || err != nil {
			t.Errorf("%s: %s, %v", name, got, err)
		}
	}
	if _, err := w.find(bases.Prefix + "../../x"); err == nil || !strings.Contains(err.Error(), "64 hexadecimal digits") {
		t.Error(err)
	}
	if _, err := os.Stat(o.Cache); !errors.Is(err, os.ErrNotExist) {
		t.Error("it has made a cache: ", err)
	}
}
