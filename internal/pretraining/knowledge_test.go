package pretraining

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/nn/augment"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/nn/encoder"
	"github.com/dploda/dploda/internal/storage/tags"
	"github.com/dploda/dploda/internal/watch"
	"github.com/dploda/dploda/model/pretrained"
)

const resnet = "../nn/encoder/testdata/resnet18"

// knowing is the tiny pre-training on images in a folder, with a section knowledge.
func knowing(t *testing.T, knowledge string) (spec *config.PretrainSpec, folder string) {
	t.Helper()
	folder = t.TempDir()
	spec, err := config.ParsePretrain("tiny.yaml", fmt.Appendf(nil, tinyPretrainConfig+"knowledge: {%s}\n", false, knowledge), nil)
	if err := errors.Join(err, dataset.WriteIdx(folder, dataset.Train, tinyImages(t, 90, 1))); err != nil {
		t.Fatal(err)
	}
	return spec, folder
}

// TestABaseGetsItsKnowledge: a pre-training writes the same files that are added to a base
// later, and the network is that without them.
func TestABaseGetsItsKnowledge(t *testing.T) {
	t.Parallel()
	spec, data := knowing(t, "encoder: "+resnet+", side: 16, images: 7, source: drawn, licence: CC0")
	whole, bare, copied := filepath.Join(t.TempDir(), "whole"), filepath.Join(t.TempDir(), "bare"), filepath.Join(t.TempDir(), "copied")
	without := *spec
	without.Knowledge = nil
	err := errors.Join(
		Run(t.Context(), spec, Options{Out: whole, Data: data, Threads: 2}, watch.Quiet{}),
		Run(t.Context(), &without, Options{Out: bare, Data: data, Threads: 2}, watch.Quiet{}),
		AddKnowledge(t.Context(), spec, KnowledgeOptions{Base: bare, Out: copied, Data: data, Threads: 1}, watch.Quiet{}),
		AddKnowledge(t.Context(), spec, KnowledgeOptions{Base: bare, Data: data, Threads: 2}, watch.Quiet{}))
	if err != nil {
		t.Fatal(err)
	}
	first, err := pretrained.Load(whole)
	if err != nil {
		t.Fatal(err)
	}
	if first.Encoder == nil || first.Encoder.Input.H != 16 || first.Public == nil || first.Public.Len() != 7 || first.Public.Licence != "CC0" {
		t.Fatalf("encoder %v, images %v", first.Encoder, first.Public)
	}
	classes := make([]int, 3)
	for i := range first.Public.Len() {
		classes[first.Public.Label(i)]++
	}
	if classes[0] != 3 || classes[1] != 2 || classes[2] != 2 {
		t.Errorf("%v images of the classes", classes)
	}
	for _, folder := range []string{bare, copied} {
		b, err := pretrained.Load(folder)
		if err != nil || b.Hash != first.Hash || b.Knowledge != first.Knowledge {
			t.Errorf("%s has network %.8s and knowledge %.8s, not %.8s and %.8s (%v)", folder, b.Hash, b.Knowledge, first.Hash, first.Knowledge, err)
		}
	}
	if err := AddKnowledge(t.Context(), spec, KnowledgeOptions{Base: "builtin:demo", Data: data}, watch.Quiet{}); err == nil || !strings.Contains(err.Error(), "give a folder for a copy of it with --out") {
		t.Errorf("a shipped base: error %v", err)
	}
}

// TestTheSmallCNNAsEncoder: grey images have one by 'dploda features'.
func TestTheSmallCNNAsEncoder(t *testing.T) {
	c := classifier.DefaultConfig(3, 1)
	c.Epochs, c.Augment = 1, augment.Affine{}
	trained, err := classifier.Train(t.Context(), choice.Current(), tinyImages(t, 300, 1), c)
	path := filepath.Join(t.TempDir(), "features.safetensors")
	if err := errors.Join(err, trained.SaveFeatures(path, "tiny images")); err != nil {
		t.Fatal(err)
	}
	n, err := loadCNN(path)
	if err != nil {
		t.Fatal(err)
	}
	e, _, err := encoder.Fit(t.Context(), choice.Current(), 1, n, tinyImages(t, 300, 2))
	if err != nil || e.Name != "a CNN trained on tiny images" || e.Dimensions() < 2 {
		t.Errorf("%+v, %v", e, err)
	}
}

func TestKnowledgeRefused(t *testing.T) {
	other := filepath.Join(t.TempDir(), "vit")
	if err := errors.Join(os.Mkdir(other, 0o755), os.WriteFile(filepath.Join(other, "config.json"), []byte(`{"architecture": "vit_tiny_patch16_224"}`), 0o600)); err != nil {
		t.Fatal(err)
	}
	for knowledge, want := range map[string]string{
		"encoder: " + other: "knowledge.encoder: " + filepath.Join(other, "config.json") + ": dploda computes no vit_tiny_patch16_224",
		"encoder: nowhere":  "knowledge.encoder: stat nowhere: no such file",
		"encoder: " + filepath.Join(resnet, "config.json") + ", side: 16": "leave out knowledge.side",
		"encoder: " + filepath.Join(resnet, "golden.safetensors"):         "golden.safetensors: tensor",
		"images: 91, source: drawn, licence: CC0":                         "knowledge.images is 91, and the data set has 90 images",
	} {
		spec, data := knowing(t, knowledge)
		out := filepath.Join(t.TempDir(), "base")
		if err := AddKnowledge(t.Context(), spec, KnowledgeOptions{Base: "builtin:demo", Out: out, Data: data}, watch.Quiet{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, not %q", knowledge, err, want)
		}
	}
}

// TestNoPrivateImageBecomesPublic: one that the site knows is refused with all others.
func TestNoPrivateImageBecomesPublic(t *testing.T) {
	spec, data := knowing(t, "images: 7, source: drawn, licence: CC0")
	state, out := t.TempDir(), filepath.Join(t.TempDir(), "base")
	store, err := tags.Open(state, 0)
	if err != nil {
		t.Fatal(err)
	}
	known, err := dataset.Tags(store.Key(), tinyImages(t, 90, 1))
	if err := errors.Join(err, store.Prepare([16]byte{1}, known[:1]), store.Confirm([16]byte{1})); err != nil {
		t.Fatal(err)
	}
	err = AddKnowledge(t.Context(), spec, KnowledgeOptions{Base: "builtin:demo", Out: out, Data: data, State: state}, watch.Quiet{})
	if err == nil || !strings.Contains(err.Error(), "belong to a private data domain") {
		t.Errorf("error %v", err)
	}
}
