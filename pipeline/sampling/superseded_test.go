package sampling

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/sampler"
	"github.com/dploda/dploda/internal/stored/prototype" //lint:ignore SA1019 released configs need it
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/pipeline/results"
)

func shareWithPrototypes(t *testing.T, spec adapter.Spec) *released {
	r, random := tinyShare(t, spec, false), draws.New(draws.SeedKey(6, "prototypes")).Stream(0, 0, draws.Noise)
	centers := prototype.New(prototype.Spec{Classes: 3, Clusters: 2, Channels: 1, Side: 8, Rounds: 2})
	for i := range centers.Pixels {
		centers.Pixels[i] = float32(random.Float64())
	}
	centers.Round = 2
	content, err := EncodePrototypes(centers, r.base.Hash)
	must(t, err)
	must(t, os.WriteFile(filepath.Join(r.share, PrototypesFile), content, 0o644))
	recipe, err := results.ParseRecipe(r.adapter.Sampling)
	must(t, err)
	recipe.Prototypes = sampler.Hash(content)
	r.adapter.Sampling, err = recipe.Encode()
	must(t, err)
	must(t, r.adapter.Save(filepath.Join(r.share, AdapterFile)))
	return r
}

func TestPrototypesThatDoNotBelong(t *testing.T) {
	t.Parallel()
	r := shareWithPrototypes(t, asLoDA)
	adapter := filepath.Join(r.share, AdapterFile)
	for path, want := range map[string]string{"nothing": "there are no prototypes nothing, which belong to", adapter: "prototypes.safetensors is damaged, or another run's"} {
		if _, err := openShared(SharedFiles{Base: r.files.Base, Adapter: adapter, Prototypes: path}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want one with %q", err, want)
		}
	}
}

func TestDiffusersDrawsWithPrototypes(t *testing.T) {
	drawWithDiffusers(t, func(to exportFunc) []string {
		return []string{to.checked(shareWithPrototypes(t, asLoRA), "lora"), to.checked(shareWithPrototypes(t, asLoDA), "loda")}
	})
}
