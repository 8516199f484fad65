package inspect

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/nn/encoder"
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
	b.Encoder, err = encoder.Shipped()
	must(err)
	i := b.Traits.Image
	data, err := dataset.NewMemory(i[0], i[1], i[2], []string{"a", "b"}, make([]uint8, 2*i[0]*i[1]*i[2]), []uint16{0, 1})
	must(err)
	b.Public, err = pretrained.NewPublicImages(data, []int{0, 1}, "a drawer", "CC0")
	must(err)
	must(b.SaveKnowledge(folder))
	says(t, filepath.Join(folder, pretrained.EncoderFile), "an encoder with ", b.Encoder.Name)
	says(t, filepath.Join(folder, pretrained.ImagesFile), "2 public images from a drawer", "CC0")
	says(t, folder, "a base model", "an encoder with ", "2 public images from a drawer", "CC0")
}
