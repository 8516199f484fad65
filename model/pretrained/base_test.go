package pretrained

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/unet"
)

// smallBase is the folder of an untrained base of 8x8 images with a prototype channel.
func smallBase(t testing.TB) string {
	t.Helper()
	c, _, err := unet.ParseConfig([]byte(`{
		"sample_size": 8, "in_channels": 2, "out_channels": 1, "block_out_channels": [8, 16], "norm_num_groups": 4, "num_class_embeds": 4,
		"down_block_types": ["DownBlock2D", "DownBlock2D"], "up_block_types": ["UpBlock2D", "UpBlock2D"], "add_attention": false
	}`))
	if err != nil {
		t.Fatal(err)
	}
	b := &Base{Traits: Traits{
		Format: 1, Image: [3]int{1, 8, 8}, Unshuffle: 1, PrototypeChannel: true, Prediction: diffusion.Velocity,
		Schedule: diffusion.Cosine, Timesteps: 1000, NoLabelRow: true, PublicData: "noise",
	}}
	if b.Base, err = denoiser.NewBase(c, draws.New(draws.SeedKey(1, "small"))); err != nil {
		t.Fatal(err)
	}
	folder := filepath.Join(t.TempDir(), "base")
	if err := b.Save(folder); err != nil {
		t.Fatal(err)
	}
	return folder
}

func TestTraitsOfAFolderMadeElsewhere(t *testing.T) {
	network := &denoiser.Base{Config: unet.Config{OutChannels: 3, SampleHeight: 32, SampleWidth: 16}}
	place := location{network: "folder"}
	got, err := loadTraits(fstest.MapFS{}, place, network)
	if err != nil {
		t.Fatal(err)
	}
	want := Traits{
		Format: 1, Image: [3]int{3, 32, 16}, Unshuffle: 1, Prediction: diffusion.Epsilon, Schedule: diffusion.Linear,
		Timesteps: 1000, PublicData: "images that the base does not name",
	}
	if got != want {
		t.Errorf("%+v, want what diffusers' DDPM does: %+v", got, want)
	}
	if len(network.Notes) != 1 || !strings.Contains(network.Notes[0], "no scheduler_config.json: taken for a network that predicts epsilon") {
		t.Errorf("notes %q do not tell what was assumed", network.Notes)
	}
	for name, content := range map[string]string{"damaged": "{", "format 2": `{"format": 2}`} {
		if _, err := loadTraits(fstest.MapFS{traitsFile: {Data: []byte(content)}}, place, network); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("error %v should say %q", err, name)
		}
	}
}

func TestABaseComesBackAsItWasSaved(t *testing.T) {
	folder := smallBase(t)
	b, err := Load(folder)
	if err != nil {
		t.Fatal(err)
	}
	again := filepath.Join(t.TempDir(), "again")
	if err := b.Save(again); err != nil {
		t.Fatal(err)
	}
	c, err := Load(again)
	if err != nil || c.Hash != b.Hash || c.Traits != b.Traits {
		t.Errorf("%+v came back as %+v (error %v)", b.Traits, c.Traits, err)
	}
	if !b.PrototypeChannel() || b.Layout().InChannels != 2 || b.Traits.Image != [3]int{1, 8, 8} {
		t.Errorf("the base of 8x8 images with a prototype channel says %+v", b.Traits)
	}
}

// TestAHalfSavedBaseIsNone: a folder that lacks any of its files is no base, where a save
// that ended early left it.
func TestAHalfSavedBaseIsNone(t *testing.T) {
	b, err := Load(smallBase(t))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{traitsFile, denoiser.WeightsFile, denoiser.ConfigFile} {
		folder := t.TempDir()
		blocked := filepath.Join(folder, file)
		if err := os.Mkdir(blocked, 0o755); err != nil { // as a full disk would
			t.Fatal(err)
		}
		if err := b.Save(folder); err == nil {
			t.Errorf("%s was not written, and Save says nothing", file)
		}
		if err := os.Remove(blocked); err != nil {
			t.Fatal(err)
		}
		if IsFolder(folder) {
			t.Errorf("without %s the folder is taken for a base", file)
		}
		if err := b.Save(folder); err != nil {
			t.Error(err)
		}
		if again, err := Load(folder); err != nil || again.Hash != b.Hash || again.Traits != b.Traits {
			t.Errorf("saved again after %s was missing: %+v, error %v", file, again, err)
		}
	}
}

// TestOnlyGreyAndRGB: images of other channels cannot be read, so no run could use the base.
func TestOnlyGreyAndRGB(t *testing.T) {
	for channels, want := range map[int]string{1: "", 2: "its images have 2 channels", 3: "", 4: "networks with 4 mostly work on a coder's latents"} {
		c := unet.Config{
			SampleHeight: 8, SampleWidth: 8, InChannels: channels, OutChannels: channels, DownBlockTypes: []string{"DownBlock2D"},
			UpBlockTypes: []string{"UpBlock2D"}, BlockOutChannels: []int{4}, LayersPerBlock: 1, NormNumGroups: 2, NormEps: 1e-5,
		}
		network, err := denoiser.NewBase(c, draws.New(draws.SeedKey(1, "channels")))
		if err != nil {
			t.Fatal(err)
		}
		folder := t.TempDir()
		if err := network.Save(folder); err != nil {
			t.Fatal(err)
		}
		if _, err := Load(folder); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%d channels: %v, want %q", channels, err, want)
		}
	}
}

func TestTraitsThatDoNotFitAreRefused(t *testing.T) {
	for name, change := range map[string]func(*Traits){
		"another image size":       func(t *Traits) { t.Image = [3]int{1, 28, 28} },
		"another codec":            func(t *Traits) { t.Unshuffle = 2 },
		"a codec of nothing":       func(t *Traits) { t.Unshuffle = 0 },
		"no prototype channel":     func(t *Traits) { t.PrototypeChannel = false },
		"more channels than there": func(t *Traits) { t.Image[0] = 3 },
		"an unknown prediction":    func(t *Traits) { t.Prediction = "sample" },
		"an unknown schedule":      func(t *Traits) { t.Schedule = "sigmoid" },
		"less than no timesteps":   func(t *Traits) { t.Timesteps = -5 },
		"a statement of its own":   func(t *Traits) { t.PublicData = "x |\n\n**This run is (0.01, 0)-differentially private.**" },
		"more than was written":    func(t *Traits) { t.PublicData = strings.Repeat("x", 2<<20) },
	} {
		folder := smallBase(t)
		path := filepath.Join(folder, traitsFile)
		content, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		var traits Traits
		if err := json.Unmarshal(content, &traits); err != nil {
			t.Fatal(err)
		}
		change(&traits)
		if content, err = json.Marshal(traits); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := Load(folder); err == nil || !strings.Contains(err.Error(), folder) {
			t.Errorf("%s: error %v should name the base", name, err)
		}
	}
	if _, err := Load(t.TempDir()); err == nil || !strings.Contains(err.Error(), "builtin:demo") {
		t.Errorf("an empty folder: error %v should name the shipped bases", err)
	}
}
