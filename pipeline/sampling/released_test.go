package sampling

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/method/mixture/latent"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/model/unet"
	"github.com/dploda/dploda/pipeline/results"
)

// released is what a run of three classes hands out, its model random.
type released struct {
	share   string
	files   SharedFiles // share, and the base's folder
	base    *pretrained.Base
	adapter *adapter.Adapter
	times   diffusion.Range
}

// What a run may have trained.
var (
	asLoDA  = adapter.Spec{Kind: adapter.LoDA, Rank: 2, Alpha: 2, Nonlinearity: adapter.SiLU, Targets: []string{"conv"}, Classes: 3}
	asPlain = adapter.Spec{Kind: adapter.LoDA, Rank: 2, Alpha: 1, Nonlinearity: adapter.Identity, Targets: []string{"conv"}, Classes: 3}
	asLoRA  = adapter.Spec{Kind: adapter.LoRA, Rank: 2, Alpha: 3, Nonlinearity: adapter.Identity, Targets: []string{"conv"}, Classes: 3}
	asFull  = adapter.Spec{Kind: adapter.Full, Targets: []string{"conv_in", "time"}, Classes: 3}
	asNone  = adapter.Spec{Kind: adapter.None, Classes: 3}
)

// tinyBase is the folder of an untrained base of 8x8 images with a prototype channel.
func tinyBase(t testing.TB, seed uint64) string {
	t.Helper()
	c, _, err := unet.ParseConfig([]byte(`{
		"sample_size": 8, "in_channels": 2, "out_channels": 1, "block_out_channels": [8, 16], "norm_num_groups": 4, "num_class_embeds": 4,
		"down_block_types": ["DownBlock2D", "DownBlock2D"], "up_block_types": ["UpBlock2D", "UpBlock2D"], "add_attention": false
	}`))
	must(t, err)
	b := &pretrained.Base{Traits: pretrained.Traits{
		Format: 1, Image: [3]int{1, 8, 8}, Unshuffle: 1, PrototypeChannel: true, Prediction: diffusion.Velocity,
		Schedule: diffusion.Cosine, Timesteps: 1000, NoLabelRow: true, PublicData: "noise",
	}}
	b.Base, err = denoiser.NewBase(c, draws.New(draws.SeedKey(seed, "tiny base")))
	must(t, err)
	folder := filepath.Join(t.TempDir(), "base")
	must(t, b.Save(folder))
	return folder
}

func tinyShare(t testing.TB, spec adapter.Spec, withMixture bool) *released {
	t.Helper()
	return shareOn(t, tinyBase(t, 1), spec, withMixture)
}

// shareOn is tinyShare for the base in a folder.
func shareOn(t testing.TB, base string, spec adapter.Spec, withMixture bool) *released {
	t.Helper()
	r := &released{share: t.TempDir(), times: diffusion.Range{From: 200, To: 800}}
	r.files = SharedFiles{Run: r.share, Base: base}
	var err error
	r.base, err = pretrained.Load(r.files.Base)
	must(t, err)
	if spec.Kind == adapter.LoRA {
		r.times = diffusion.Range{From: 0, To: r.base.Traits.Timesteps}
	}
	r.adapter, err = adapter.Start(r.base.Base, spec, draws.New(draws.SeedKey(1, "adapter")))
	must(t, err)
	s := draws.New(draws.SeedKey(6, "released")).Stream(0, 0, draws.Noise)
	flat := r.adapter.Flat()
	for i := range flat {
		flat[i] += float32(s.Normal()) / 20
	}
	must(t, r.adapter.SetFlat(flat))
	how := results.Recipe{
		Format: results.RecipeFormat, Name: "tiny", RunID: "01020300000000000000000000000000", Classes: []string{"a", "b", "c"},
		TimeRange: [2]int{r.times.From, r.times.To}, Sample: config.Sample{Images: 9, Sampler: "dpm++", Steps: 2, Guidance: 1},
		Autoencoder: r.base.Traits.Autoencoder, TextEncoder: r.base.Traits.TextEncoder,
	}
	if withMixture {
		content, err := latent.New(latent.Choose(r.base.Codec().Image, 3, 1, 60, 1), 1).Encode()
		must(t, err)
		must(t, os.WriteFile(filepath.Join(r.share, MixtureFile), content, 0o644))
		how.Mixture = &results.Starts{Hash: sampler.Hash(content), Noise: 1}
	}
	r.adapter.Sampling, err = how.Encode()
	must(t, err)
	must(t, r.adapter.Save(filepath.Join(r.share, AdapterFile)))
	return r
}

// options draw n images.
func (r *released) options(t testing.TB, n int) SampleOptions {
	return SampleOptions{Files: r.files, Out: filepath.Join(t.TempDir(), "out"), Images: &n, Formats: []string{FormatFolder, FormatNPZ, FormatGrid, FormatRGB, FormatDPImageBench}}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
