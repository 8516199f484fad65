package runner

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/run/runner/tasks"
)

// TestImagesAreDecodedOnce: a run whose site has its key needs no second look at the files for
// their tags; what is kept is for the owner of the state folder alone, and its workers find it. In
// test mode nothing is kept.
func TestImagesAreDecodedOnce(t *testing.T) {
	t.Parallel()
	r := tinyRun(t, "kind: idx", "kind: folder, transform: {resize: [8, 8]}", "nominal_size: 60", "nominal_size: 6", "batch: 16", "batch: 6")
	seed := r.opts.TestSeed
	r.opts.TestSeed, r.opts.Data, r.opts.State = nil, t.TempDir(), t.TempDir()
	pictureFolder(t, r.opts.Data, 12, 16, 2, "a", "b", "c")
	time.Sleep(2100 * time.Millisecond) // what was written just now may change unnoticed
	site, err := tags.Open(r.opts.State, 0)
	if err != nil {
		t.Fatal(err)
	}
	r.Spec.Data.Public = false
	open := func() dataset.Dataset {
		t.Helper()
		images, err := newSource(r.Spec, r.opts, newExecutor(r.Spec, r.opts)).Reader.Train(r.Spec.Data, r.opts.Data)
		if err != nil {
			t.Fatal(err)
		}
		return images
	}
	r.data.Train.Images = open()
	r.data.Train.Units = dataset.EachImage(r.data.Train.Images.Len())
	kept := filepath.Join(r.opts.State, "images")
	info, err := os.Stat(kept)
	files, _ := os.ReadDir(kept)
	if err != nil || info.Mode().Perm() != 0o700 || len(files) != 1 {
		t.Fatalf("%d files are kept: %v, %v", len(files), info, err)
	}
	job, err := jobOf(r)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(kept, files[0].Name())
	long := time.Now().Add(-time.Hour)
	if err := os.Chtimes(path, long, long); err != nil {
		t.Fatal(err)
	}
	if _, err := new(tasks.Provider).New(job); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(path); err != nil || time.Since(info.ModTime()) > time.Minute {
		t.Errorf("a worker of this machine did not use what is kept: %v", err)
	}
	mine := t.TempDir()
	if err := os.Chtimes(path, long, long); err != nil {
		t.Fatal(err)
	}
	cluster := &tasks.Provider{FindBase: func(base string) (string, error) { return base, nil }, KeepImages: mine}
	if _, err := cluster.New(job); err != nil {
		t.Fatal(err)
	}
	if files, _ := os.ReadDir(filepath.Join(mine, "images")); len(files) != 2 { // the images, and their inventory
		t.Errorf("a cluster's worker keeps %d files in its own folder", len(files))
	}
	if info, err := os.Stat(path); err != nil || time.Since(info.ModTime()) < time.Minute {
		t.Errorf("a cluster's worker uses the folder that a job names: %v", err)
	}
	if err := os.RemoveAll(r.opts.Data); err != nil {
		t.Fatal(err)
	}
	if known, err := dataset.Tags(site.Key(), r.data.Train.Images); err != nil || len(known) != 6 {
		t.Errorf("the tags need the files once more: %d, %v", len(known), err)
	}
	if r.opts.TestSeed = seed; seed == nil {
		r.opts.TestSeed = new(uint64)
	}
	if newSource(r.Spec, r.opts, newExecutor(r.Spec, r.opts)).Reader.Kept.Folder != "" {
		t.Error("images are kept in test mode")
	}
}
