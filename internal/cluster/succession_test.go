package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/network/freeport"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// TestWhoLeadsAJob in the place of one that cannot.
func TestWhoLeadsAJob(t *testing.T) {
	job := jobs.ID{1}
	able, reads := &api.Status{Attempt: &api.Attempt{Job: job, Able: true}}, &api.Status{Attempt: &api.Attempt{Job: job}}
	lacks, first := &api.Status{Attempt: &api.Attempt{Job: job, Lacks: "images"}}, &api.Status{} // of the first release
	other := &api.Status{Attempt: &api.Attempt{Job: jobs.ID{2}, Lacks: "images"}}
	for name, c := range map[string]struct {
		heard  map[raft.ServerID]*api.Status
		to     raft.ServerID
		nobody bool
	}{
		"alone":                       {nil, "", true},
		"one that can":                {map[raft.ServerID]*api.Status{"a": reads, "b": able}, "b", false},
		"one that does not know yet":  {map[raft.ServerID]*api.Status{"a": lacks, "b": reads}, "b", false},
		"one that cannot say":         {map[raft.ServerID]*api.Status{"a": lacks, "b": first}, "b", false},
		"one that lacked another's":   {map[raft.ServerID]*api.Status{"a": lacks, "b": other}, "b", false},
		"nobody":                      {map[raft.ServerID]*api.Status{"a": lacks, "b": lacks}, "", true},
		"nobody in reach, but others": {map[raft.ServerID]*api.Status{"a": lacks, "b": nil}, "", false},
	} {
		if to, nobody, _ := successor(job, c.heard); to != c.to || nobody != c.nobody {
			t.Errorf("%s: %q, %v", name, to, nobody)
		}
	}
}

// TestTheLeadGoesToWhoHasTheImages: one coordinator of two lacks them. It says so beforehand, gives the
// lead away when a job comes, and does not keep it when it gets it back.
func TestTheLeadGoesToWhoHasTheImages(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	data, gone, admin := s.images(20), filepath.Join(t.TempDir(), "gone"), freeport.Address(s.t)
	_, _ = s.coordinator("c1", func(o *CoordinatorOptions) { o.Data, o.Admin = inputs.Folders{"": gone}, admin })
	s.eventually("c1 leads", func() bool { return s.status().Leader == "c1" })
	_, _ = s.coordinator("c2", func(o *CoordinatorOptions) { o.Data = inputs.Folders{"": data} })
	s.eventually("c2 follows", func() bool { return s.following() == 2 })
	s.eventually("status and readiness say what is missing", func() bool {
		_, text := probe(admin, "/readyz")
		return strings.Contains(text, "images: the data folder cannot be read: open "+gone) &&
			strings.Contains(strings.Join(s.status().Notes, "\n"), "coordinator c1 lacks what jobs may need: the data folder cannot be read: open "+gone)
	})
	s.domain = "pictures"
	if err := s.client.Register(t.Context(), api.NewDomain{Name: s.domain, Epsilon: 100, Delta: 1e-5, Unit: "image", Adjacency: "add-remove"}); err != nil {
		t.Fatal(err)
	}
	s.worker("w1", data)
	j := s.submit("", absolute(t, testBase), 200)
	s.eventually("c2 leads the job", func() bool {
		now := s.status()
		return now.Leader == "c2" && now.Job != nil && now.Job.Stage == "finetune" && now.Job.Done > 0
	})
	if err := s.client.TransferLeadership(t.Context(), s.awaitID("c1")); err != nil {
		t.Fatal(err)
	}
	s.eventually("c2 leads again", func() bool { return s.status().Leader == "c2" })
	if now := s.job(j.Job); now.State == jobs.FailedEnd {
		t.Fatal("the job has failed: ", now.Text)
	}
	if testtier.Full(t) {
		s.complete(j.Job)
	}
}

// TestAJobWaitsForItsImages once it has spent something: they are taken away from the only coordinator.
func TestAJobWaitsForItsImages(t *testing.T) {
	testtier.Need(t, "takes hundreds of steps")
	t.Parallel()
	s := newTestSite(t)
	data := filepath.Join(t.TempDir(), "data")
	if err := os.Rename(s.images(20), data); err != nil {
		t.Fatal(err)
	}
	p, o := s.coordinator("c1", nil)
	s.eventually("c1 leads", func() bool { return s.status().Leader == "c1" })
	s.worker("w1", "")
	j := s.submit(data, absolute(t, testBase), 200)
	s.eventually("the job takes steps", func() bool {
		now := s.status()
		return now.Job != nil && now.Job.Stage == "finetune" && now.Job.Done > 0
	})
	p.stop()
	if err := os.Rename(data, data+" away"); err != nil {
		t.Fatal(err)
	}
	_, _ = s.coordinator("c1", func(other *CoordinatorOptions) { *other = o })
	s.eventually("it says what the job waits for", func() bool {
		return strings.Contains(strings.Join(s.status().Notes, "\n"), "coordinator c1 cannot carry job "+j.Job.Short()+" out")
	})
	if err := os.Rename(data+" away", data); err != nil {
		t.Fatal(err)
	}
	s.complete(j.Job)
}
