package runner

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/nn/augment"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/run/evaluate/features"
	"github.com/dploda/dploda/model/pretrained"
)

// tinyFeatures writes those of a classifier of tinyImages.
func tinyFeatures(t testing.TB, dir string) (path string) {
	t.Helper()
	c := classifier.DefaultConfig(3, 1)
	c.Epochs, c.Augment = 1, augment.Affine{}
	trained, err := classifier.Train(context.Background(), choice.Current(), tinyImages(t, 30, 1), c)
	must(t, err)
	path = filepath.Join(dir, "features.safetensors")
	must(t, trained.SaveFeatures(path, "tiny images"))
	return path
}

// TestFeaturesOfARun: a run's distance is that of its synthetic images; training
// images in their place are exactly as far as the report says of real ones.
func TestFeaturesOfARun(t *testing.T) {
	t.Parallel()
	r := tinyRun(t, "batch: 16", everyone)
	var err error
	r.features, err = features.Load(tinyFeatures(t, t.TempDir()), r.Base)
	must(t, err)
	r.Spec.Data.Public = true
	r.test = tinyImages(t, 40, 3)
	synthetic := tinyImages(t, 50, 4)
	f, err := r.public().frechet(context.Background(), r.dev, synthetic)
	must(t, err)
	if f.SyntheticImages != 50 || f.RealImages != 40 || f.TrainingImages != 50 || f.Features != "a CNN trained on tiny images" || len(f.FeaturesHash) != 64 {
		t.Errorf("%+v", f)
	}
	if !(f.Distance > 0) || f.Distance == f.RealDistance || f.RealDistance < f.Distance/100 {
		t.Errorf("distances %v and %v", f.Distance, f.RealDistance)
	}
	synthetic = tinyImages(t, 60, 2) // the training images
	if f, err = r.public().frechet(context.Background(), r.dev, synthetic); err != nil || f.Distance != f.RealDistance {
		t.Errorf("training images are at %v and at %v, %v", f.Distance, f.RealDistance, err)
	}
	r.features, err = features.Load("../../nn/encoder/testdata/resnet18", r.Base)
	must(t, err)
	if f, err = r.public().frechet(t.Context(), r.dev, synthetic); err != nil || !(f.Distance > 0) || f.Distance != f.RealDistance || f.Features != "resnet18.random at 96 pixels" {
		t.Errorf("in a ResNet's features: %+v, %v", f, err)
	}
	r.features = nil
	if f, err := r.public().frechet(context.Background(), r.dev, synthetic); f != nil || err != nil {
		t.Errorf("without features: %v, %v", f, err)
	}
}

func TestFeaturesThatDoNotFitAreRefused(t *testing.T) {
	dir := t.TempDir()
	base, err := pretrained.Load("builtin:demo")
	must(t, err)
	other := tinyFeatures(t, dir)
	damaged := filepath.Join(dir, "damaged.safetensors")
	must(t, os.WriteFile(damaged, []byte("\x02\x00\x00\x00\x00\x00\x00\x00{}"), 0o600))
	for source, want := range map[string]string{
		"nothing":         "evaluate.features: open nothing: no such file or directory",
		other:             "evaluate.features: " + other + ": the features are of images of 1x8x8 and cannot take 1x28x28; make a file for these images with 'dploda features PRETRAINING.yaml --out FILE'",
		damaged:           "it is not a file of dploda features: its metadata do not say so",
		"builtin:nobody":  "evaluate.features: no features are shipped with builtin:nobody; give a file by 'dploda features'",
		"builtin:../../x": "no features are shipped with",
	} {
		if _, err := features.Load(source, base); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", source, err, want)
		}
	}
	f, err := features.Load("builtin:demo", base)
	must(t, err)
	if f.Name != "a CNN trained on drawn-characters" {
		t.Errorf("the demo's features are of %s", f.Name)
	}
	if f, err := features.Load("", base); f != nil || err != nil {
		t.Errorf("without a file: %v, %v", f, err)
	}
}

// Features that cannot work end a run before its ledger knows it.
func TestFeaturesAreTriedBeforeTheFirstCharge(t *testing.T) {
	t.Parallel()
	good := tinyFeatures(t, t.TempDir())
	content, err := os.ReadFile(good)
	must(t, err)
	damaged := filepath.Join(t.TempDir(), "features.safetensors")
	for i := len(content) - 2000; i < len(content); i++ {
		content[i] = 0xff // in half precision not a number
	}
	must(t, os.WriteFile(damaged, content, 0o600))
	seed := uint64(1)
	for _, tc := range []struct {
		features             string
		test, train, drawing int
		want                 string
	}{
		{good, 1, 60, 9, "evaluate.features: a Fréchet distance needs at least two held-out images, not 1"},
		{good, 10, 60, 1, "evaluate.features: a Fréchet distance needs at least two synthetic images, not 1"},
		{damaged, 10, 60, 9, "evaluate.features: " + damaged + `: tensor "conv3.weight" holds values that are not finite numbers`},
		{good, 2, 60, 2, ""},
	} {
		data, out := t.TempDir(), filepath.Join(t.TempDir(), "run")
		must(t, dataset.WriteIdx(data, dataset.Train, tinyImages(t, tc.train, 2)))
		must(t, dataset.WriteIdx(data, dataset.Test, tinyImages(t, tc.test, 3)))
		spec := tinySpec(t, "kind: idx,", "kind: idx, public: true,", "domain: tiny, ", "", "{images: 9", fmt.Sprintf("{images: %d", tc.drawing),
			"epochs: 1", "classifiers: [], features: "+tc.features)
		_, err := Run(t.Context(), spec, RunOptions{Out: out, Data: data, TestSeed: &seed}, nil)
		if tc.want == "" {
			must(t, err)
			continue
		}
		if err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("got %v, want %s", err, tc.want)
		}
		if _, err := os.Stat(filepath.Join(out, "private", "state")); !os.IsNotExist(err) {
			t.Errorf("%s: the run has a ledger: %v", tc.want, err)
		}
	}
}
