package api

import (
	"sync"
	"testing"

	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/jobs"
)

// TestReuseQueuesOneJob: clients that ask at once, each with an id of its own, get one job.
func TestReuseQueuesOneJob(t *testing.T) {
	s := newSite(t, 2)
	c := s.client(s.issue("ana", certs.Operator), "c2", "c1")
	const config = "data: {kind: drawn-private, public: true}\n"
	submit := func(id byte, config string, reuse bool) jobs.ID {
		j, err := c.Submit(t.Context(), SubmitRequest{Job: jobs.ID{id}, Kind: jobs.Run, Config: config, Reuse: reuse})
		if err != nil {
			t.Error(err)
		}
		return j.Job
	}
	var answers [8]jobs.ID
	var asking sync.WaitGroup
	for i := range answers {
		asking.Go(func() { answers[i] = submit(byte(i+1), config, true) })
	}
	asking.Wait()
	answered := append(answers[:], submit(9, "# the same, written otherwise\nseed: 1\n"+config, true))
	list, err := c.Jobs(t.Context())
	if err != nil || len(list) != 1 {
		t.Fatalf("%d jobs, %v", len(list), err)
	}
	for _, id := range answered {
		if id != list[0].Job {
			t.Errorf("the answer is job %s, not %s", id, list[0].Job)
		}
	}
	if submit(10, "seed: 2\n"+config, true) != (jobs.ID{10}) || submit(11, config, false) != (jobs.ID{11}) {
		t.Error("another config, or a request without reuse, gets no job of its own")
	}
}
