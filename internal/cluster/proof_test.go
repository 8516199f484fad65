package cluster

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/run/crew"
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
func (s *testSite) askForJob(name string, digest func([]byte, bool) ([32]byte, error)) (job *crew.Job, refusal error) {
	s.t.Helper()
	id := s.identity(name)
	s.eventually(name+" has an answer", func() bool {
		urls, err := s.client.Bus(s.t.Context())
		if err != nil {
			return false
		}
		refusal = worker.Run(s.t.Context(), worker.Options{
			Connection: worker.Dial(bus.Credentials{URLs: urls, Run: id.Cluster, Identity: id}), Kind: "cpu-f32-2", Digest: digest,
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

func TestAClusterRefusesWorkersWithoutTheImages(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	s.coordinator("c1", nil)
	s.register()
	s.submit(s.images(20), absolute(t, testBase), 2)
	if job, err := s.askForJob("w1", nil); job != nil || !strings.Contains(err.Error(), "cannot prove") {
		t.Errorf("a worker that offers no proof: %v", err)
	}
	job, err := s.askForJob("w2", func(body []byte, _ bool) ([32]byte, error) {
		var c crew.Challenge
		err := json.Unmarshal(body, &c)
		return c.Key, err
	})
	if job != nil || !strings.Contains(err.Error(), "are not the coordinator's") {
		t.Errorf("a worker that answers from the challenge alone: %v", err)
	}
}
