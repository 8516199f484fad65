package main

import (
	"bytes"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/replica/jobs"
)

func TestWaitNeverStepsBackAndSaysWhatHoldsAJobUp(t *testing.T) {
	var out bytes.Buffer
	f, j := follower{observer: &jsonLines{&out}, looks: map[string]int{}}, api.Job{Job: jobs.ID{1}, State: jobs.Running}
	see := func(times int, leader string, p api.Progress) string {
		out.Reset()
		p.Job, p.Name = j.Job, "n"
		for range times {
			f.see(j, api.Status{Leader: leader, Replica: "c1", Replicas: []api.Replica{{Name: "c1", Role: api.Follows}}, Job: &p, Workers: []api.Worker{{State: api.WorkerReady}}})
		}
		return out.String()
	}
	sampling := api.Progress{Stage: "sample", Done: 50, Total: 100, Order: 1000, Epsilon: 3}
	if said := see(1, "c1", sampling); !strings.Contains(said, `"done":50`) {
		t.Fatal(said)
	}
	for _, earlier := range []api.Progress{
		{Stage: "read the images"}, {Stage: "finetune", Done: 9, Total: 9, Order: 2}, {Stage: "sample synthetic images", Order: 1000},
		{Stage: "sample", Done: 40, Total: 100, Order: 1000}, {Stage: "sample", Done: 50, Total: 100, Order: 1000},
	} {
		if said := see(1, "c1", earlier); said != "" {
			t.Errorf("%+v: %s", earlier, said)
		}
	}
	if said := see(lasting-1, "", sampling) + see(1, "c1", sampling); said != "" {
		t.Errorf("of an election: %s", said)
	}
	sampling.Waiting = "waiting for a majority"
	if said := see(20, "", sampling); strings.Count(said, "! nobody leads") != 1 || strings.Count(said, "n: waiting for a majority") != 1 {
		t.Errorf("without a leader: %s", said)
	}
}

func TestWhichJobsSurviveTheLossOfAMachine(t *testing.T) {
	for _, tc := range []struct {
		hosts, down, lacking string // a letter for each coordinator's host; names
		workers, min         int
		want                 string
	}{
		{"abc", "", "", 2, 1, "the job survives"},
		{"aabcd", "", "", 2, 1, "the job survives"},
		{"a", "", "", 2, 1, "has 1 coordinator"},
		{"ab", "", "", 2, 1, "has 2 coordinators"},
		{"aab", "", "", 2, 1, "2 of the 3 coordinators are on one machine"},
		{"abc", "c2", "", 2, 1, "2 of the 3 coordinators are up"},
		{"abc", "", "c1 c2", 2, 1, "only one coordinator's machine has the images"},
		{"abc", "", "w1", 2, 1, "1 worker can compute it, and it needs 1"},
		{"abc", "", "", 3, 3, "3 workers can compute it, and it needs 3"},
	} {
		var s api.Status
		var found findings
		for i, host := range tc.hosts {
			r := api.Replica{Name: "c" + string(rune('0'+i)), Address: string(host) + ":7400", Role: api.Follows}
			if r.Name == tc.down {
				r.Role = api.Unheard
			}
			s.Replicas = append(s.Replicas, r)
		}
		for i := range tc.workers {
			s.Workers = append(s.Workers, api.Worker{Name: "w" + string(rune('0'+i)), State: api.WorkerReady})
		}
		for name := range strings.FieldsSeq(tc.lacking) {
			found = append(found, api.NodeImages{Name: name, State: api.ImagesMissing})
		}
		if got := survival(s, found, tc.min); !strings.Contains(got, tc.want) {
			t.Errorf("%+v: %s", tc, got)
		}
	}
}
