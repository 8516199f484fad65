package sampling

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/pipeline/results"
)

func shareWithPrototypes(t *testing.T, spec adapter.Spec) *released {
	r, random := tinyShare(t, spec, false), draws.New(draws.SeedKey(6, "prototypes")).Stream(0, 0, draws.Noise)
	pixels := make([]float32, 3*2*64)
	for i := range pixels {
		pixels[i] = float32(random.Float64())
	}
	content, err := safetensors.Encode([]safetensors.Tensor{
		{Name: "prototypes", Dims: []int{3, 2, 1, 8, 8}, Data: pixels},
		{Name: "weights", Dims: []int{3, 2}, Data: slices.Repeat([]float32{0.5}, 6)},
	}, nil)
	must(t, err)
	must(t, os.WriteFile(filepath.Join(r.share, "prototypes.safetensors"), content, 0o644))
	recipe, err := results.ParseRecipe(r.adapter.Sampling)
	must(t, err)
	recipe.Prototypes = sampler.Hash(content)
	r.adapter.Sampling, err = recipe.Encode()
	must(t, err)
	must(t, r.adapter.Save(filepath.Join(r.share, AdapterFile)))
	return r
}

func TestDiffusersDrawsWithPrototypes(t *testing.T) {
	drawWithDiffusers(t, func(to exportFunc) []string {
		return []string{to.checked(shareWithPrototypes(t, asLoRA), "lora"), to.checked(shareWithPrototypes(t, asLoDA), "loda")}
	})
}
