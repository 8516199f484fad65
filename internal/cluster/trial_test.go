package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/pipeline/sampling"
)

func TestATrialGoesOnUnderTheNextLeader(t *testing.T) {
	testtier.Need(t, "stops a leader")
	t.Parallel()
	s, running := newTestSite(t), map[string]*process{}
	for _, name := range []string{"c1", "c2", "c3"} {
		running[name], _ = s.coordinator(name, nil)
	}
	s.eventually("all have joined", func() bool { return len(s.leaderStatus().Bus) == 3 })
	run := must(s.client.Submit(t.Context(), api.SubmitRequest{Job: jobs.ID{1}, Kind: jobs.Run, Data: s.images(20), Config: `name: tuned
data: {kind: folder, public: true, class_names: [bright, dark], nominal_size: 40, transform: {resize: [16, 16]}}
base: builtin:general
image: [1, 16, 16]
mixture: {format: 6, share: 0.3, noise: 2.5}
guide: {format: 6, share: 0.5, steps: 6}
finetune: {batch: 8, steps: 2}
sample: {images: 64, sampler: ddpm, steps: 2, autoguidance: true, guidance: 90, refine_noise: 0.25, tune: true}
evaluate: {classifiers: []}`}))
	worker := s.worker("w1", "")
	s.eventually("the trial has begun", func() bool {
		p := s.status().Job
		return p != nil && strings.Contains(p.Stage, "a trial")
	})
	worker.stop()
	s.sampler("rented")
	s.worker("rented", "")
	running[s.leaderStatus().Leader].stop()
	share, local := s.results(run), t.TempDir()
	drawn := must(sampling.Sample(t.Context(), sampling.SampleOptions{Files: sampling.SharedFiles{Run: share}, Out: local, Own: true, Formats: []string{"npz"}}, nil))
	read := func(folder string) string { return string(must(os.ReadFile(filepath.Join(folder, "samples.npz")))) }
	if drawn.Sample.Tune || read(share) != read(local) {
		t.Errorf("the shared adapter, with %+v, does not draw the job's images", drawn.Sample)
	}
}
