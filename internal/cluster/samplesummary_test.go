package cluster

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/results"
)

func TestASamplingJobTellsTheTruthOfItsResult(t *testing.T) {
	t.Parallel()
	s, opened := newTestSite(t), make(chan *node, 1)
	s.coordinator("c1", func(o *CoordinatorOptions) { o.opened = func(n *node) { opened <- n } })
	n := <-opened
	s.register()
	folder := s.images(20)
	run, worker := s.submit(folder, absolute(t, testBase), 2), s.worker("w1", folder)
	s.complete(run.Job)
	for options, flag := range map[string]string{`"where": ["sex=F"]`: "--where", `"classes": ["x"]`: "--classes", `"counts": {"x": 1}`: "--counts", `"format": ["x"]`: "--format", `"n": 0`: "--n"} {
		if _, err := s.submitFrom(run, jobs.Sample, options); !errors.As(err, new(api.Refused)) || !strings.Contains(err.Error(), flag) {
			t.Errorf("%s: %v", options, err)
		}
	}

	q := api.SubmitRequest{Job: jobs.ID{7}, Kind: jobs.Sample, Reuse: true, Config: fmt.Sprintf(`{"job": "%s", "n": 50000, "format": ["npz"]}`, run.Job)}
	short := must(s.client.Submit(t.Context(), q))
	s.eventually("it is ended early", func() bool { return n.controls.finishSampling(t.Context(), short.Job) == nil })
	fetched := s.results(short)
	drawn := must(results.ReadSampled(filepath.Join(fetched, results.SampledFile))).Sample.Images
	shown := string(must(n.pages.render("jobs/"+short.Job.String(), time.Now())))
	if !strings.Contains(shown, fmt.Sprintf("ended early, at %d of 50000 images", drawn)) || strings.Count(shown, "<img") != 2 || disk.Exists(fetched, rundir.SummaryFile) {
		t.Errorf("the page of %d images: %s", drawn, shown)
	}
	worker.stop()
	if q.Job[0]++; must(s.client.Submit(t.Context(), q)).Job == short.Job {
		t.Error("the short job passes for the whole one")
	}

	// Of three chunks, the damaged one is met only while an answer is under way.
	store := must(n.store.Replicas().Store(archivesOf(short.Job)))
	w := &chunkWriter{limit: 1, put: func(sections ...checkpoint.Section) (checkpoint.Ref, error) { return store.Put("long", sections) }}
	for b := range byte(3) {
		must(w.Write([]byte{b}))
	}
	long := jobs.File{Hash: must(w.finish()).Hash}
	for _, ref := range must(store.List()) {
		if ref.Label == rundir.StageSample || ref.Hash == [32]byte(w.hashes[32:]) {
			must(0, os.Truncate(store.Path(ref), 9))
		}
	}
	_, halfway := io.ReadAll(must(n.archives.readNow(t.Context(), short.Job, "long", long)))
	_, next := n.archives.readNow(t.Context(), short.Job, "long", long)
	_, small := n.archives.File(t.Context(), short.Job, jobs.File{Path: archiveName(rundir.StageSample)})
	for _, err := range []error{halfway, next, small} {
		if err == nil || !strings.Contains(err.Error(), "is damaged") || !strings.Contains(err.Error(), "--again") {
			t.Errorf("a damaged result: %v", err)
		}
	}
}
