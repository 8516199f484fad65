package cluster

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/results"
)

func TestAJobsSamplingEndsEarlyUnderTheNextLeader(t *testing.T) {
	testtier.Need(t, "stops a leader")
	t.Parallel()
	s, running, options := newTestSite(t), map[string]*process{}, map[string]CoordinatorOptions{}
	for _, name := range []string{"c1", "c2", "c3"} {
		running[name], options[name] = s.coordinator(name, nil)
	}
	s.eventually("all have joined", func() bool { return len(s.leaderStatus().Bus) == 3 })
	base := must(pretrained.Open(absolute(t, testBase), ""))
	if err := s.client.Upload(t.Context(), base, nil); err != nil {
		t.Fatal(err)
	}
	run := must(s.client.Submit(t.Context(), api.SubmitRequest{Job: jobs.ID{1}, Kind: jobs.Run, Data: s.images(20), Config: `name: many
data: {kind: folder, public: true, class_names: [bright, dark], nominal_size: 40}
finetune: {batch: 8, steps: 2}
sample: {images: 50000, sampler: ddim, steps: 2}
evaluate: {epochs: 1, baselines: false}
base: ` + base.Hash().Name()}))
	if _, err := s.client.FinishSampling(t.Context(), run.Job.String()); err == nil || !strings.Contains(err.Error(), "is not drawing") {
		t.Fatalf("before the sampling: %v", err)
	}
	drawing := func(j api.Job) {
		s.eventually("images are drawn", func() bool {
			p := s.status().Job
			return p != nil && p.Job == j.Job && p.Stage == "sample" && p.Done > 0
		})
	}
	pictures := func(folder string) int {
		return len(must(filepath.Glob(filepath.Join(folder, "images", "*", "*.png"))))
	}
	worker := s.worker("w1", "")
	drawing(run)
	worker.stop()
	must(s.client.FinishSampling(t.Context(), run.Job.String()))
	leader := s.leaderStatus().Leader
	running[leader].stop()
	s.start(serveWith(options[leader]))
	s.worker("w2", "")
	var report results.Report
	share := s.results(run)
	if err := json.Unmarshal(must(os.ReadFile(filepath.Join(share, "report.json"))), &report); err != nil || report.PlannedImages != 50000 || report.SyntheticImages != pictures(share) {
		t.Errorf("the report is of %d of %d images: %v", report.SyntheticImages, report.PlannedImages, err)
	}

	more := must(s.submitFrom(run, jobs.Sample, `"counts": {"bright": 40000, "dark": 10000}`))
	drawing(more)
	must(s.client.FinishSampling(t.Context(), more.Job.String()))
	folder := s.results(more)
	if got, n := must(results.ReadSampled(filepath.Join(folder, results.SampledFile))), pictures(folder); n == 50000 || got.Sample.Images != n || got.Counts[0]+got.Counts[1] != n {
		t.Errorf("%d images are described as %+v", n, got)
	}
}
