package cluster

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/crew"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/worker"
)

// register makes the site's jobs private.
func (s *testSite) register() {
	s.t.Helper()
	s.domain = "pictures"
	s.eventually("the domain is registered", func() bool {
		return s.client.Register(s.t.Context(), api.NewDomain{Name: s.domain, Epsilon: 100, Delta: 1e-5, Unit: "image", Adjacency: "add-remove"}) == nil
	})
}

// askForJob runs a worker that has a certificate and no images, until it gets a job or is refused.
func (s *testSite) askForJob(name string, digests func([]byte, bool) ([][32]byte, error)) (job *crew.Job, refusal error) {
	s.t.Helper()
	id := s.identity(name)
	s.eventually(name+" has an answer", func() bool {
		urls, err := s.client.Bus(s.t.Context())
		if err != nil {
			return false
		}
		refusal = worker.Run(s.t.Context(), worker.Options{
			Connection: worker.Dial(bus.Credentials{URLs: urls, Run: id.Cluster, Identity: id}), Kind: "cpu-f32-2", Digests: digests,
			NewTasks: func(body []byte) (map[string]worker.Task, error) {
				if len(body) == 0 { // the lobby
					return nil, nil
				}
				return nil, errors.Join(json.Unmarshal(body, &job), errors.New("no images"))
			},
		})
		return worker.InVain(refusal)
	})
	return job, refusal
}

func TestANewClusterRefusesWorkersWithoutTheImages(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	s.coordinator("c1", nil)
	s.register()
	s.submit(s.images(20), absolute(t, testBase), 2)
	if job, err := s.askForJob("w1", nil); job != nil || !strings.Contains(err.Error(), "upgrade it") {
		t.Errorf("a worker that claims an earlier version: %v", err)
	}
	job, err := s.askForJob("w2", func(body []byte, _ bool) ([][32]byte, error) {
		var c crew.Challenge
		err := json.Unmarshal(body, &c)
		return [][32]byte{c.Key, {}}, err
	})
	if job != nil || !strings.Contains(err.Error(), "are not the coordinator's") {
		t.Errorf("a worker that answers from the challenge alone: %v", err)
	}
}

// upgradedCoordinator starts c1 in a cluster that an earlier release founded. Only such a cluster
// admits coordinators that do not know the proof.
func (s *testSite) upgradedCoordinator(change func(*CoordinatorOptions)) {
	s.t.Helper()
	earlier := thisProgram()
	earlier.Knows = slices.DeleteFunc(earlier.Knows, func(what string) bool { return what == proofRequired })
	p, o := s.coordinator("c1", func(o *CoordinatorOptions) { o.program = earlier })
	s.eventually("c1 is ready", func() bool { return p.log.count("coordinator ready") > 0 })
	p.stop()
	o.program = nil
	if change != nil {
		change(&o)
	}
	s.start(serveWith(o))
}

func TestAnOlderClusterTurnsTheProofOn(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	s.upgradedCoordinator(nil)
	s.register()
	s.submit(s.images(20), absolute(t, testBase), 2)
	sent, err := s.askForJob("w1", nil)
	if sent == nil {
		t.Fatal("an earlier worker is refused during the upgrade: ", err)
	}
	s.eventually("the status names the step", func() bool { return slices.Contains(s.status().Notes, proofOptionalNote) })
	if err := s.client.RequireProof(t.Context()); err != nil {
		t.Fatal(err)
	}
	if job, _ := s.askForJob("w2", nil); job != nil || slices.Contains(s.leaderStatus().Notes, proofOptionalNote) {
		t.Error("the proof is still optional")
	}
	if job, _ := s.askForJob("w3", func([]byte, bool) ([][32]byte, error) {
		return [][32]byte{[32]byte(sent.Fingerprint), [32]byte(sent.DataKey)}, nil
	}); job != nil {
		t.Error("what a worker was sent before serves as a proof")
	}
}
