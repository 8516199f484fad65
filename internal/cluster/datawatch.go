package cluster

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"sync"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/replica/jobs"
)

// dataWatch looks whether the folders of images are there that jobs need, or may need.
type dataWatch struct {
	store   *coordinator.Store
	folders inputs.Folders // --data
	attempt *attempt

	mu      sync.Mutex
	lacking error // at the last look
	unready error // the same, but for empty folders that no job needs
}

// look checks the folders of --data, and those of the jobs that run or wait.
func (w *dataWatch) look() {
	var needed []string
	for _, j := range w.store.Jobs().Jobs {
		if !j.State.Ended() {
			needed = append(needed, w.folderOf(j))
		}
	}
	folders := slices.Concat(needed, slices.Collect(maps.Values(w.folders)))
	slices.Sort(folders)
	var lacking, unready []error
	for _, folder := range slices.Compact(folders) {
		err := unreadable(folder)
		lacking = append(lacking, err)
		// A new installation gets its images after it has become ready.
		if slices.Contains(needed, folder) || !errors.Is(err, errEmptyFolder) {
			unready = append(unready, err)
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lacking = errors.Join(lacking...)
	w.unready = errors.Join(unready...)
}

// missing returns what the last look did not find.
func (w *dataWatch) missing() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.lacking
}

// check returns an error if this coordinator lacks the inputs of the running job, or a folder of images.
func (w *dataWatch) check() error {
	own := w.attempt.get()
	if own.Lacks != "" && !w.store.Jobs().Over(own.Job) {
		return fmt.Errorf("job %s cannot be carried out here: %s", own.Job.Short(), own.Lacks)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.unready
}

// folderOf returns the folder of a job's images, or "". A faulty config is reported when the job runs.
func (w *dataWatch) folderOf(j jobs.Job) (folder string) {
	if j.Kind == jobs.Pretrain {
		if spec, err := pretrainSpec(j); err == nil {
			folder, _ = w.folders.Locate(spec.Data, "", j.Data)
		}
	} else if spec, err := runSpec(j); err == nil {
		folder, _ = w.folders.Locate(spec.Data, spec.Privacy.Domain, j.Data)
	}
	return folder
}

var errEmptyFolder = errors.New("is empty: is it mounted?")

// unreadable returns why a path can hold no images. An empty folder is most often a volume that is not mounted.
func unreadable(path string) error {
	if path == "" {
		return nil
	}
	if err := inputs.Unread(path); err != nil {
		return fmt.Errorf("the data folder cannot be read: %w", err)
	}
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		return nil
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := f.Readdirnames(1); errors.Is(err, io.EOF) {
		return fmt.Errorf("the data folder %s %w", path, errEmptyFolder)
	}
	return nil
}
