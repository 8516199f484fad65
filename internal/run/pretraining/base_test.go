package pretraining

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/crew"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/model/pretrained"
)

// TestPretrainWritesABase: one too short to be saved on its way leaves a whole
// base, which is not overwritten. Of what is in the folder it removes a checkpoint that a
// killed process had begun, and nothing of others. Nobody else may train there meanwhile.
func TestPretrainWritesABase(t *testing.T) {
	t.Parallel()
	spec, err := config.ParsePretrain("tiny.yaml", []byte(`
name: tiny
data: {kind: drawn-public, public: true, train_images: 40, classes: 4}
unet:
  sample_size: 14
  block_out_channels: [8]
  down_block_types: [DownBlock2D]
  up_block_types: [UpBlock2D]
  add_attention: false
codec: {unshuffle: 2}
prototype_channel: true
train: {images: 32, batch: 16, warmup: 0}
`), nil)
	if err != nil {
		t.Fatal(err)
	}
	out := t.TempDir()
	begun, others := filepath.Join(out, ".pretrain.state123456789"), filepath.Join(out, "photos.partial")
	if err := errors.Join(os.WriteFile(begun, nil, 0o600), os.Mkdir(others, 0o700)); err != nil {
		t.Fatal(err)
	}
	pretrain := func(obs watch.Observer) error {
		return Run(context.Background(), spec, Options{Out: out, Threads: 2}, obs)
	}
	if err := pretrain(stopAfter{steps: 1, cancel: func() {
		if err := pretrain(watch.Quiet{}); err == nil || !strings.Contains(err.Error(), "another dploda works in "+out) {
			t.Errorf("two trainings in one folder: %v", err)
		}
	}}); err != nil {
		t.Fatal(err)
	}
	if disk.Exists(begun) || !disk.Exists(others) {
		t.Errorf("there is a checkpoint that was begun: %v; a folder of somebody else: %v", disk.Exists(begun), disk.Exists(others))
	}
	base, err := pretrained.Load(out)
	if err != nil {
		t.Fatal(err)
	}
	if base.Traits.ImagesSeen != 32 || base.Traits.ConfigHash != spec.Hash() || base.PrototypeChannels() != 1 {
		t.Errorf("traits %+v", base.Traits)
	}
	if err := pretrain(watch.Quiet{}); err == nil || !strings.Contains(err.Error(), "holds a finished base") {
		t.Errorf("a finished base was not kept: %v", err)
	}
	if disk.Exists(out, lockFile) {
		t.Error("a lock lies in the finished base")
	}
}

// notes are what an observer is told.
type notes struct {
	watch.Quiet
	all []string
}

func (n *notes) Note(text string) { n.all = append(n.all, text) }

// TestLeftOutImagesAreNamed: who pre-trains on public images is told which of them are not used.
func TestLeftOutImagesAreNamed(t *testing.T) {
	folder := filepath.Join(t.TempDir(), "images")
	if err := errors.Join(images.WriteFolder(folder, tinyImages(t, 3, 1), images.Remote{}), os.WriteFile(filepath.Join(folder, "a", "torn.png"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	spec, err := config.ParsePretrain("tiny.yaml", []byte(strings.Replace(folderPretraining, "class_names: [a, b]", "unusable: leave_out", 1)), nil)
	if err != nil {
		t.Fatal(err)
	}
	told := &notes{}
	if data, err := OpenBeside("", spec, folder, told); err != nil || data.Len() != 3 {
		t.Fatalf("%v, %v", data, err)
	}
	if want := []string{"left out: a/torn.png is empty"}; !slices.Equal(told.all, want) {
		t.Errorf("told %q, want %q", told.all, want)
	}
}

// TestPretrainRefusesPrivateImages: whatever the config declares, images that the site knows
// as private are trained on with noise or not at all.
func TestPretrainRefusesPrivateImages(t *testing.T) {
	t.Parallel()
	folder, state, images := t.TempDir(), t.TempDir(), tinyImages(t, 30, 1)
	store, err := tags.Open(state, 0)
	if err != nil {
		t.Fatal(err)
	}
	known, err := dataset.Tags(store.Key(), images)
	err = errors.Join(err, dataset.WriteIdx(folder, dataset.Train, images), store.Prepare([16]byte{1}, tags.Record{Tags: known[:1]}), store.Confirm([16]byte{1}))
	if err != nil {
		t.Fatal(err)
	}
	spec, err := config.ParsePretrain("tiny.yaml", fmt.Appendf(nil, tinyPretrainConfig, true), nil)
	if err != nil {
		t.Fatal(err)
	}
	o := Options{Out: filepath.Join(t.TempDir(), "base"), Data: folder, State: state, Threads: 1}
	if err := Run(t.Context(), spec, o, watch.Quiet{}); err == nil || !strings.Contains(err.Error(), "belong to a private data domain") {
		t.Errorf("a base of private images: error %v", err)
	}
	o.State = t.TempDir() // of another site
	if err := Run(t.Context(), spec, o, watch.Quiet{}); err != nil {
		t.Error(err)
	}
}

// TestOtherImagesWhereATrainingGoesOn: no base comes from some images in its first half and
// from others in its second.
func TestOtherImagesWhereATrainingGoesOn(t *testing.T) {
	t.Parallel()
	spec, err := config.ParsePretrain("tiny.yaml", fmt.Appendf(nil, tinyPretrainConfig, false), nil)
	if err != nil {
		t.Fatal(err)
	}
	o := Options{Out: filepath.Join(t.TempDir(), "base"), Data: t.TempDir(), Threads: 1}
	pretrain := func(ctx context.Context, images dataset.Dataset, obs watch.Observer) error {
		if err := dataset.WriteIdx(o.Data, dataset.Train, images); err != nil {
			t.Fatal(err)
		}
		return Run(ctx, spec, o, obs)
	}
	ctx, cancel := context.WithCancel(t.Context())
	if err := pretrain(ctx, tinyImages(t, 30, 1), stopAfter{steps: 3, cancel: cancel}); !errors.Is(err, context.Canceled) {
		t.Fatalf("error %v, want %v", err, context.Canceled)
	}
	for _, n := range []int{2, 30} { // without a class; as many as before
		if err := pretrain(t.Context(), tinyImages(t, n, 2), watch.Quiet{}); err == nil || !strings.Contains(err.Error(), "was begun on other images") {
			t.Errorf("%d other images: error %v", n, err)
		}
	}
	if err := pretrain(t.Context(), tinyImages(t, 30, 1), watch.Quiet{}); err != nil {
		t.Errorf("the same images: %v", err)
	}
}

// TestWorkersNumberTheImagesAlike: a step names images by their numbers, so the same ones in
// another order, as files of other names are, would make another base.
func TestWorkersNumberTheImagesAlike(t *testing.T) {
	spec, err := config.ParsePretrain("tiny.yaml", fmt.Appendf(nil, tinyPretrainConfig, false), nil)
	if err != nil {
		t.Fatal(err)
	}
	images, first := tinyImages(t, 6, 1), tinyImages(t, 3, 1)
	var pixels []uint8
	for _, i := range []int{3, 4, 5, 0, 1, 2} {
		pixels = append(pixels, images.Image(i)...)
	}
	turned, err := dataset.NewMemory(1, 8, 8, images.Classes(), pixels, []uint16{0, 1, 2, 0, 1, 2})
	if err != nil {
		t.Fatal(err)
	}
	p, err := newPretrainer(spec, images)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		there dataset.Dataset
		fits  bool
	}{"the same": {images, true}, "fewer": {first, false}, "another order": {turned, false}} {
		folder := t.TempDir()
		if err := dataset.WriteIdx(folder, dataset.Train, c.there); err != nil {
			t.Fatal(err)
		}
		content, err := pretrainJob(spec, folder, p.identity(make([]byte, 32)), 1)
		if err != nil {
			t.Fatal(err)
		}
		var j crew.Job
		if err := json.Unmarshal(content, &j); err != nil {
			t.Fatal(err)
		}
		if _, err := NewTasks(t.Context(), j, nil); (err == nil) != c.fits {
			t.Errorf("%s: error %v", name, err)
		}
	}
}
