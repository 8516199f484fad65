package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/dploda/dploda/internal/cluster/api"
)

// following is how many coordinators are a leader or its followers.
func (s *testSite) following() (n int) {
	for _, r := range s.status().Replicas {
		if r.Role == api.Leads || r.Role == api.Follows {
			n++
		}
	}
	return n
}

// id is the one of a coordinator that leads or follows; empty if none of the name does.
func (s *testSite) id(name string) string {
	for _, r := range s.status().Replicas {
		if r.Name == name && (r.Role == api.Leads || r.Role == api.Follows) {
			return r.ID
		}
	}
	return ""
}

// awaitID is id once there is one: on a busy machine, a single status may come during an election.
func (s *testSite) awaitID(name string) (id string) {
	s.t.Helper()
	s.eventually(name+" leads or follows", func() bool { id = s.id(name); return id != "" })
	return id
}

// three are the options of a cluster's coordinators, the first of which began it.
func (s *testSite) three() (running []*process, options []CoordinatorOptions) {
	for _, name := range []string{"c1", "c2", "c3"} {
		p, o := s.coordinator(name, nil)
		running, options = append(running, p), append(options, o)
		s.eventually(name+" follows", func() bool { return p.log.count("coordinator ready") > 0 && s.following() == len(running) })
	}
	return running, options
}

// lose takes a coordinator's disk away and lets it join with an empty one.
func lose(t *testing.T, o *CoordinatorOptions, others ...CoordinatorOptions) {
	t.Helper()
	if err := os.RemoveAll(o.State); err != nil {
		t.Fatal(err)
	}
	o.Init, o.Join = false, nil
	for _, other := range others {
		o.Join = append(o.Join, other.Listen)
	}
}

// TestTheFounderComesBackWithAnEmptyDisk: at its old address, under its name, and also where it was
// stopped while it copied the log. That begins with a cluster of it alone, whom nobody knows any more.
func TestTheFounderComesBackWithAnEmptyDisk(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	running, o := s.three()
	was := s.awaitID("c1")
	running[0].stop()
	ledger := filepath.Join(o[0].State, "ledger")
	kept, err := os.ReadFile(filepath.Join(ledger, "raft.db"))
	if err != nil {
		t.Fatal(err)
	}
	lose(t, &o[0], o[1:]...)
	first, _ := s.coordinator("c1", func(other *CoordinatorOptions) { *other = o[0] })
	s.eventually("c1 is back as another replica", func() bool { id := s.id("c1"); return id != "" && id != was })
	first.stop()

	lose(t, &o[0], o[1:]...)
	for name, content := range map[string]string{"replica": "c1-0badcafe\n", "cluster": s.identity("c1").Cluster + "\n", "raft.db": string(kept)} {
		if err := os.MkdirAll(ledger, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(ledger, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	half, err := raftboltdb.NewBoltStore(filepath.Join(ledger, "raft.db"))
	if err != nil {
		t.Fatal(err)
	}
	last, err := half.LastIndex()
	if err != nil || last < 3 {
		t.Fatal(last, err)
	}
	if err := half.DeleteRange(3, last); err != nil {
		t.Fatal(err)
	}
	half.Close()
	_, _ = s.coordinator("c1", func(other *CoordinatorOptions) { *other = o[0] })
	s.eventually("c1 is back once more", func() bool { return s.id("c1") == "c1-0badcafe" && s.following() == 3 && len(s.status().Replicas) == 3 })
}

// TestAMajorityOfEmptyDisksLeadsNobody: two of three have forgotten what was spent. The third one
// has not, is not outvoted, and says what helps.
func TestAMajorityOfEmptyDisksLeadsNobody(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	running, o := s.three()
	for _, p := range running {
		p.stop()
	}
	lose(t, &o[0], o[2])
	lose(t, &o[1], o[2])
	for i, name := range []string{"c1", "c2", "c3"} {
		running[i], _ = s.coordinator(name, func(other *CoordinatorOptions) { *other = o[i] })
	}
	s.eventually("the empty ones know what helps", func() bool {
		return running[0].log.count("checkpoint restore") > 0 && running[1].log.count("checkpoint restore") > 0
	})
	s.eventually("so does the third", func() bool { return running[2].log.count("the places of c1 and c2") > 0 })
	client, err := api.NewClient(api.ClientOptions{Addresses: []string{o[2].Listen}, HTTP: s.operatorClient()})
	if err != nil {
		t.Fatal(err)
	}
	status, err := client.Status(t.Context())
	if err != nil || status.Leader != "" || !strings.Contains(strings.Join(status.Notes, "\n"), "only a restored checkpoint helps") {
		t.Errorf("%+v, %v", status, err)
	}
}
