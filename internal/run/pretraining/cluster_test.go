package pretraining

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/crew"
)

const folderPretraining = `
name: tiny
data: {kind: folder, public: true, folder: /nowhere, class_names: [a, b]}
unet:
  sample_size: 14
  block_out_channels: [8, 8]
  down_block_types: [DownBlock2D, DownBlock2D]
  up_block_types: [UpBlock2D, UpBlock2D]
  norm_num_groups: 4
codec: {unshuffle: 2}
train: {images: 320, batch: 32, warmup: 2}
`

// A coordinator that follows comes to the state of one that computes, from any
// step's on.
func TestPretrainLearnerFollows(t *testing.T) {
	text := strings.Replace(folderPretraining, "{kind: folder, public: true, folder: /nowhere, class_names: [a, b]}", "{kind: drawn-public, public: true, train_images: 100, classes: 4}", 1)
	spec, err := config.ParsePretrain("config", []byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	fresh := func() pretrainLearner {
		data, _, err := Open(spec, "")
		if err != nil {
			t.Fatal(err)
		}
		p, err := newPretrainer(spec, data)
		if err != nil {
			t.Fatal(err)
		}
		if err := p.prepareDescent(spec.Train); err != nil {
			t.Fatal(err)
		}
		return pretrainLearner{p}
	}
	state := func(l pretrainLearner) []byte {
		b, err := l.MarshalState()
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	computes, follows := fresh(), fresh()
	if err := computes.compile(choice.Current(), 1); err != nil {
		t.Fatal(err)
	}
	for i := range 4 {
		if i == 2 { // a replica that comes late
			follows = fresh()
			if err := follows.UnmarshalState(state(computes)); err != nil {
				t.Fatal(err)
			}
		}
		if err := errors.Join(computes.differentiate(context.Background(), i), computes.descend(i)); err != nil {
			t.Fatal(err)
		}
		if err := follows.Apply(uint64(i), computes.sum); err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(state(computes), state(follows)) || !bytes.Equal(computes.Parameters(), follows.Parameters()) {
			t.Fatalf("another state after step %d", i)
		}
	}
	if err := follows.Apply(10, computes.sum); err == nil {
		t.Error("it takes a step beyond the last one")
	}
	if err := follows.UnmarshalState(state(computes)[:100]); err == nil {
		t.Error("it takes half a state")
	}
}

// A worker takes no pre-training for images that its job does not declare public,
// whatever a coordinator says of the job, and neither does a process that skips
// the config's check.
func TestPretrainingNeedsPublicImages(t *testing.T) {
	for _, text := range []string{
		strings.Replace(folderPretraining, "public: true, ", "", 1),
		strings.Replace(folderPretraining, "public: true", "public: false", 1),
		"name: run\ndata: {kind: folder, folder: /nowhere, class_names: [a, b], nominal_size: 40}\nbase: builtin:demo\n",
	} {
		job := crew.Job{Config: text, Pretrain: true, Data: "/nowhere", DataKey: make([]byte, 32)}
		if tasks, err := NewTasks(t.Context(), job, nil); err == nil || tasks != nil || !strings.Contains(err.Error(), "the job's config") {
			t.Errorf("%s: %v", text, err)
		}
	}
	spec, err := config.ParsePretrain("config", []byte(folderPretraining), nil)
	if err != nil {
		t.Fatal(err)
	}
	spec.Data.Public = false
	if _, _, err := Open(spec, t.TempDir()); err == nil || !strings.Contains(err.Error(), "nothing is trained without noise") {
		t.Error(err)
	}
}
