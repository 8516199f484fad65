package inspect

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/model/pretrained"
)

func says(t *testing.T, path string, words ...string) {
	t.Helper()
	_, text, err := Path(path)
	for _, want := range words {
		if err != nil || !strings.Contains(text, want) {
			t.Errorf("%s: %v; want %q in:\n%s", path, err, want, text)
		}
	}
}

func TestComparisons(t *testing.T) {
	root := filepath.Join("..", "..", "..")
	configs, _ := filepath.Glob(filepath.Join(root, "examples", "compare-*.yaml"))
	if len(configs) == 0 {
		t.Fatal("there is no example")
	}
	for _, path := range configs {
		says(t, path, "the config of comparison ", "methods")
	}
	share := filepath.Join("testdata", "comparison")
	says(t, filepath.Join(share, "results.json"), "the results of comparison mnist", "declared public", "ε 1, 60000 images: 9")
	says(t, share, "the results of comparison", "a comparison as a page", "a comparison's table")
}

func TestKnowledgeOfABase(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	folder := t.TempDir()
	must(os.CopyFS(folder, os.DirFS(filepath.Join("..", "..", "..", "cmd", "dploda", "testdata", "base"))))
	b, err := pretrained.Load(folder)
	must(err)
	edges, err := os.ReadFile("../../nn/encoder/edges.safetensors")
	must(err)
	must(os.WriteFile(filepath.Join(folder, pretrained.EncoderFile), edges, 0o600))
	i := b.Traits.Image
	must(safetensors.Write(filepath.Join(folder, pretrained.ImagesFile), []safetensors.Tensor{
		{Name: "images", Dims: []int{2, i[0], i[1], i[2]}, Bytes: make([]uint8, 2*i[0]*i[1]*i[2])}, {Name: "labels", Dims: []int{2}, Data: []float32{0, 1}},
	}, map[string]string{"dploda.public_images": "1", "dploda.source": "a drawer", "dploda.licence": "CC0", "dploda.classes": `["a","b"]`}))
	b, err = pretrained.Load(folder)
	must(err)
	says(t, filepath.Join(folder, pretrained.EncoderFile), "an encoder with ", b.Encoder.Name)
	says(t, filepath.Join(folder, pretrained.ImagesFile), "2 public images from a drawer", "CC0")
	says(t, folder, "a base model", "an encoder with ", "2 public images from a drawer", "CC0")
}
