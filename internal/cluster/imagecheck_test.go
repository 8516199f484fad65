package cluster

import (
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/replica/jobs"
)

func TestEveryMachineIsAskedForTheImages(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	whole, partial, empty := s.images(20), s.images(20), t.TempDir()
	if err := os.Remove(filepath.Join(partial, "train", "dark", "3.png")); err != nil {
		t.Fatal(err)
	}
	s.coordinator("c1", func(o *CoordinatorOptions) { o.Data = inputs.Folders{"": partial} })
	s.coordinator("c2", nil)
	s.coordinator("c3", nil)
	for name, folder := range map[string]string{"w1": "", "w2": partial, "w3": empty} {
		s.worker(name, folder)
	}
	q := api.ImageCheckRequest{Kind: jobs.Run, Data: whole, Config: "name: n\ndata: {kind: folder, class_names: [bright, dark], nominal_size: 40}\nfinetune: {batch: 8}\nprivacy: {domain: d}\n"}
	got := map[string]string{}
	s.eventually("all six answer", func() bool {
		if s.following() < 3 {
			return false
		}
		q.ID[0]++
		check, err := s.client.CheckImages(t.Context(), q)
		if err != nil || check.Digest != (jobs.Hash{}) {
			t.Fatalf("the operator gets an error or a digest: %v", err)
		}
		clear(got)
		for _, node := range check.Nodes {
			if node.State != api.ImagesUnknown {
				got[node.Name] = node.State
			}
		}
		return len(got) == 6
	})
	if want := map[string]string{"c1": "different", "c2": "present", "c3": "present", "w1": "present", "w2": "different", "w3": "missing"}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	q.Key[0] = 1
	if _, err := s.client.CheckImages(t.Context(), q); err == nil {
		t.Error("an operator may ask for a digest")
	}
}
