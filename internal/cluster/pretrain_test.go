package cluster

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/run/pretraining"
	"github.com/dploda/dploda/internal/system/watch"
)

const publicConfig = `
name: tiny
data: {kind: folder, public: true, folder: %q, class_names: [bright, dark]}
unet:
  sample_size: 14
  block_out_channels: [8, 8]
  down_block_types: [DownBlock2D, DownBlock2D]
  up_block_types: [UpBlock2D, UpBlock2D]
  norm_num_groups: 4
  add_attention: false
codec: {unshuffle: 2}
train: {images: 1280, batch: 32, warmup: 2}
grids: 4
`

type silent struct{}

func (silent) Stage(string)            {}
func (silent) Progress(watch.Progress) {}
func (silent) Note(string)             {}

// TestAClusterPretrains: the files are those of one process, though another
// one leads on the way. Coordinators and workers that are told where the private
// images are do not look there.
func TestAClusterPretrains(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	private := s.images(60)
	for _, name := range []string{"c1", "c2", "c3"} {
		s.coordinator(name, func(o *CoordinatorOptions) { o.Data = inputs.Folders{"": private} })
		if name == "c1" {
			s.eventually("c1 leads", func() bool { return s.status().Leader == "c1" })
		}
	}
	s.worker("w1", private)
	s.worker("w2", private)
	s.eventually("all are there", func() bool {
		voters := 0
		for _, r := range s.status().Replicas {
			if r.Role == api.Leads || r.Role == api.Follows {
				voters++
			}
		}
		return voters == 3 && s.workerText("w1") == "ready: " && s.workerText("w2") == "ready: "
	})
	text := fmt.Sprintf(publicConfig, s.images(20))
	q := api.SubmitRequest{Kind: jobs.Pretrain, Config: text}
	rand.Read(q.Job[:])
	if _, err := s.client.Submit(t.Context(), q); err != nil {
		t.Fatal(err)
	}
	until := func(what string, holds func(api.Job) bool) {
		s.eventually(what, func() bool {
			j := s.job(q.Job)
			if j.State == jobs.FailedEnd {
				t.Fatal(j.Text)
			}
			return holds(j)
		})
	}
	until("the first picture", func(j api.Job) bool { return slices.Contains(j.Stages, "samples-10") })
	if err := s.client.TransferLeadership(t.Context(), ""); err != nil {
		t.Fatal(err)
	}
	until("the end", func(j api.Job) bool { return j.State == jobs.Completed })

	alone, fetched := t.TempDir(), t.TempDir()
	spec, err := config.ParsePretrain("config", []byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := pretraining.Run(t.Context(), spec, pretraining.Options{Out: alone}, silent{}); err != nil {
		t.Fatal(err)
	}
	if _, err := s.client.Download(t.Context(), q.Job.String(), fetched); err != nil {
		t.Fatal(err)
	}
	want, err := os.ReadDir(alone)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range want {
		a, err1 := os.ReadFile(filepath.Join(alone, e.Name()))
		b, err2 := os.ReadFile(filepath.Join(fetched, "share", e.Name()))
		if err1 != nil || err2 != nil || string(a) != string(b) {
			t.Errorf("%s differs: %v %v", e.Name(), err1, err2)
		}
	}
	if got, _ := os.ReadDir(filepath.Join(fetched, "share")); len(got) != len(want) || len(want) < 7 {
		t.Errorf("%d files were fetched, and one process makes %d", len(got), len(want))
	}
	if st := s.leaderStatus(); st.Job != nil && st.Job.Epsilon != 0 {
		t.Error("it spent something")
	}

	q.Config = strings.Replace(text, "public: true, ", "", 1)
	rand.Read(q.Job[:])
	if _, err := s.client.Submit(t.Context(), q); err == nil || !strings.Contains(err.Error(), "data.public must be true") {
		t.Errorf("images that are not declared public: %v", err)
	}
}
