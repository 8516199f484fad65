package main

import (
	"path/filepath"
	"testing"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// startCommand starts an operator's command.
func (s *site) startCommand(args ...string) *process {
	return start(s.t, append(args, "--cluster", s.address, "--identity", filepath.Join(s.folder, "op"))...)
}

// The leader and the only worker die while it samples, and again while it trains.
func TestRetrainingSurvivesKills(t *testing.T) {
	testtier.Need(t, "waits for two elections")
	t.Parallel()
	local, fetched := t.TempDir(), t.TempDir()
	args := []string{"retrain", "--run", tinyModel(t), "--base", "testdata/base", "--n", "3000", "--epochs", "2", "--out"}
	if code, _, stderr := run(t, append(args, local)...); code != 0 {
		t.Fatal(stderr)
	}
	s := newSite(t, 3, 1, false)
	s.ready(3, 1)
	command := s.startCommand(append(args, fetched)...)
	for _, stage := range []string{"sample", "classifier"} {
		var leader string
		s.wait("progress of "+stage, func() bool {
			st, _ := s.ask()
			leader = st.Leader
			return leader != "" && st.Job != nil && st.Job.Stage == stage && st.Job.Done > 0
		})
		s.kill(leader, "w1")
		s.leader()
		s.up(leader, "w1")
	}
	if command.wait() != 0 {
		t.Fatal(command.stderr.String())
	}
	for _, name := range []string{"samples.npz", "sample.json", "retrained.safetensors"} {
		sameFile(t, filepath.Join(local, name), filepath.Join(fetched, name))
	}
}

func TestWhichConfigsOnlyAskForMore(t *testing.T) {
	was, err := config.LoadRun("testdata/tiny.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for i, c := range []struct {
		change func(*config.RunSpec)
		want   bool
	}{
		{func(s *config.RunSpec) { s.Sample.Images++ }, true},
		{func(s *config.RunSpec) { s.Name, s.Evaluate.Epochs = "longer", 99 }, true},
		{func(s *config.RunSpec) { s.Name = "second" }, false},
		{func(s *config.RunSpec) { s.Sample.Images, s.Base = 99, "other" }, false},
		{func(s *config.RunSpec) { s.Sample.Images, s.Finetune.Steps = 99, 99 }, false},
	} {
		spec := *was
		if c.change(&spec); onlyAsksForMore(spec, was) != c.want {
			t.Errorf("case %d: want %v", i, c.want)
		}
	}
}

func TestSamplingsHaveNamesOfTheirOwn(t *testing.T) {
	var list []api.Job
	for _, state := range []jobs.State{jobs.Completed, jobs.Running} {
		var j api.Job
		j.Name, j.State = numbered("a-sample-", list), state
		list = append(list, j)
	}
	for name, want := range map[string]string{"a-sample-1": "a-sample-1", "a-sample": "a-sample-2"} {
		if j, err := jobs.Find(list, name, func(j api.Job) (jobs.ID, string, jobs.State) { return j.Job, j.Name, j.State }); err != nil || j.Name != want {
			t.Errorf("%s finds %q: %v", name, j.Name, err)
		}
	}
}
