package pretrained

import (
	"bytes"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/network/hub"
	"github.com/dploda/dploda/internal/network/hub/hubtest"
)

const prompted = "testdata/prompted/base"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func promptedFiles(t *testing.T) map[string][]byte {
	files := map[string][]byte{}
	must(t, fs.WalkDir(os.DirFS(prompted), ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			files[name], err = os.ReadFile(filepath.Join(prompted, name))
		}
		return err
	}))
	return files
}

// TestATextToImageBaseIsTheSameEverywhere: saved, fetched from the hub, and made of the files that a cluster stores.
func TestATextToImageBaseIsTheSameEverywhere(t *testing.T) {
	want, err := Load(prompted)
	must(t, err)
	files := promptedFiles(t)
	files["config.json"] = []byte("{}")
	client := hub.Client{Endpoint: hubtest.Start(t, files).URL, Cache: t.TempDir(), Timeout: 1 << 36, Check: CheckConfigs}
	fetched, err := client.Fetch(t.Context(), hub.Ref{Repo: hubtest.Repo, Revision: "main"}, hub.Base)
	must(t, err)
	source, err := Open(fetched.Folder, "run.yaml")
	must(t, err)
	saved, stored, piece := t.TempDir(), t.TempDir(), 0
	must(t, want.Save(saved))
	for _, f := range source.Files { // each is one piece
		content, err := source.Piece(piece)
		must(t, err)
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(stored, f.Name)), 0o755))
		must(t, os.WriteFile(filepath.Join(stored, f.Name), content, 0o644))
		piece++
	}
	for _, folder := range []string{saved, fetched.Folder, stored, filepath.Join(prompted, "unet")} {
		got, err := Load(folder)
		if must(t, err); got.Hash != want.Hash || got.Traits != want.Traits || got.Traits.TextEncoder == "" {
			t.Errorf("%s has the traits %+v, not %+v", folder, got.Traits, want.Traits)
		}
	}

	again, err := Load(prompted)
	if must(t, err); again == want || again.Base != want.Base {
		t.Error("a second Load does not return a copy that shares the weights")
	}
	settings := filepath.Join(saved, "tokenizer", "tokenizer_config.json")
	must(t, os.WriteFile(settings, bytes.Replace(files["tokenizer/tokenizer_config.json"], []byte("24"), []byte("9"), 1), 0o644))
	if _, err := Load(saved); err == nil || !strings.Contains(err.Error(), "bring those back") {
		t.Errorf("with another tokenizer: %v", err)
	}
	must(t, os.RemoveAll(filepath.Join(stored, "text_encoder")))
	if _, err := Load(stored); err == nil || !strings.Contains(err.Error(), "name the whole pipeline's folder") {
		t.Errorf("without a text encoder: %v", err)
	}
}

func TestATextToImageBaseTakesOtherSizes(t *testing.T) {
	b, err := Load(prompted)
	must(t, err)
	view, err := b.For([]int{3, 12, 20})
	if must(t, err); view.Layout().Height != 6 || view.Codec().Latent.W != 10 {
		t.Errorf("images of 12x20 have latents of %v", view.Codec().Latent)
	}
	for _, image := range [][]int{{3, 10, 8}, {2, 8, 8}, {4, 8, 8}} {
		if _, err := b.For(image); err == nil {
			t.Errorf("%v is taken", image)
		}
	}
}

// edited is a copy of the text-to-image base with one change in a component's config.
func edited(t *testing.T, component, from, to string) (folder string) {
	folder = t.TempDir()
	must(t, os.CopyFS(folder, os.DirFS(prompted)))
	path := filepath.Join(folder, component, "config.json")
	config, err := os.ReadFile(path)
	must(t, err)
	must(t, os.WriteFile(path, bytes.Replace(config, []byte(from), []byte(to), 1), 0o644))
	return folder
}

func TestAShiftThatDiffusersIgnoresIsRefused(t *testing.T) {
	if _, err := Load(edited(t, "vae", `"shift_factor": null`, `"shift_factor": 0.5`)); err == nil || !strings.Contains(err.Error(), "shift_factor is 0.5") {
		t.Error(err)
	}
}

// Stable Diffusion 2.1 is published for 768 pixels.
func TestATextToImageBaseForLargerImagesOpens(t *testing.T) {
	saved := t.TempDir()
	b, err := Load(edited(t, "unet", `"sample_size": 4`, `"sample_size": 384`))
	if must(t, err); b.Traits.Image != [3]int{3, 512, 512} || !strings.Contains(strings.Join(b.Notes, " "), "768x768") {
		t.Errorf("it takes %v, with the notes %q", b.Traits.Image, b.Notes)
	}
	must(t, b.Save(saved))
	again, err := Load(saved)
	if must(t, err); again.Hash != b.Hash || !again.Autoencoder.Untiled {
		t.Error("saved, it is another base")
	}
}

func TestWhatIsRefusedIsNotDownloaded(t *testing.T) {
	for _, c := range []struct{ file, from, to, want string }{
		{"unet/config.json", `"addition_embed_type": null`, `"addition_embed_type": "text_time"`, "Stable Diffusion XL"},
		{"unet/config.json", `"in_channels": 4`, `"in_channels": 9`, "in_channels is 9"},
		{"unet/config.json", `"transformer_layers_per_block": 1`, `"transformer_layers_per_block": 64, "layers_per_block": 64`, "transformer blocks"},
		{"vae/config.json", `"latent_channels": 4`, `"latent_channels": 16`, "do not belong together"},
		{"text_encoder/config.json", `"clip_text_model"`, `"t5"`, "model_type"},
		{"scheduler/scheduler_config.json", `"_diffusers_version"`, `"_class_name": "LCMScheduler", "_"`, "consistency"},
		{"scheduler/scheduler_config.json", "", "", "scheduler_config.json is missing"},
		{"vae/diffusion_pytorch_model.safetensors", "", "", "it has no vae/diffusion_pytorch_model.safetensors"},
	} {
		files := promptedFiles(t)
		if files[c.file] = bytes.Replace(files[c.file], []byte(c.from), []byte(c.to), 1); c.to == "" {
			delete(files, c.file)
		}
		h := hubtest.Start(t, files)
		h.Large = func(http.ResponseWriter, *http.Request, []byte) { t.Errorf("%s: weights are downloaded", c.want) }
		client := hub.Client{Endpoint: h.URL, Cache: t.TempDir(), Timeout: 1 << 36, Check: CheckConfigs}
		if _, err := client.Fetch(t.Context(), hub.Ref{Repo: hubtest.Repo, Revision: "main"}, hub.Base); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v, want %q", err, c.want)
		}
	}
}

func TestAStoredRunKeepsABaseThatNewOnesRefuse(t *testing.T) {
	want, err := Load(prompted)
	must(t, err)
	for file, refusal := range map[string]string{
		"unet/diffusion_pytorch_model.safetensors.index.json": "beside the shards",
		"vae/diffusion_pytorch_model.safetensors.index.json":  "beside the shards",
		"text_encoder/adapter_config.json":                    "LoRA",
		"checkpoint-5/text_encoder/config.json":               "trained with",
		"checkpoint-5/tokenizer/vocab.json":                   "trained with",
	} {
		folder := edited(t, "unet", "", "")
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(folder, file)), 0o755))
		must(t, os.WriteFile(filepath.Join(folder, file), []byte("{}"), 0o644))
		if strings.HasPrefix(file, "checkpoint") {
			folder = filepath.Join(folder, "checkpoint-5")
			must(t, os.CopyFS(filepath.Join(folder, "unet"), os.DirFS(prompted+"/unet")))
		}
		if _, err := Load(folder); err == nil || !strings.Contains(err.Error(), refusal) {
			t.Errorf("%s: %v", file, err)
		}
		if b, err := LoadStored(folder); err != nil || b.Hash != want.Hash || b.Traits != want.Traits || b.Doubt == nil {
			t.Errorf("%s: the stored base is another: %v", file, err)
		}
	}
	early := edited(t, "unet", `"_diffusers_version": "0.`, `"_diffusers_version": "0.6.0.dev`)
	stored, err := LoadStored(early)
	must(t, err)
	b, err := Load(early)
	if must(t, err); b.Traits.Image != [3]int{3, 128, 128} || b.Hash != want.Hash || stored.Traits != want.Traits {
		t.Errorf("an early conversion takes %v, and %v in a stored run", b.Traits.Image, stored.Traits.Image)
	}
}
