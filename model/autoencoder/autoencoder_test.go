package autoencoder

import (
	"encoding/json"
	"errors"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/nn/diffusers"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/model/diffusion"
)

// variants are what tools/golden_autoencoder.py has made.
var variants = []string{"kl", "kl-plain", "tiny", "vq"}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func load(t testing.TB, variant string) *Autoencoder {
	t.Helper()
	a, err := Load(filepath.Join("testdata", variant))
	must(t, err)
	return a
}

type pictures [][]uint8

func (p pictures) Image(i int) []uint8 { return p[i] }

func randomPictures(n int, shape device.Shape) (p pictures) {
	for i := range n {
		s, image := draws.New(draws.SeedKey(1, "pictures")).Stream(uint64(i), 0, draws.Noise), make([]uint8, shape.Len())
		for k := range image {
			image[k] = uint8(s.Intn(256))
		}
		p = append(p, image)
	}
	return p
}

func encoded(t testing.TB, a *Autoencoder, threads int, shape device.Shape, images Images, ids ...int) [][]float32 {
	t.Helper()
	e, err := a.Encoder(choice.Current(), threads, shape)
	must(t, err)
	latents, err := e.Encode(t.Context(), images, ids)
	must(t, err)
	return latents
}

// distance is the largest difference over the root mean square of want.
func distance(got, want []float32) float64 {
	if len(got) != len(want) {
		return math.Inf(1)
	}
	var largest, squares float64
	for i, v := range want {
		largest, squares = max(largest, math.Abs(float64(got[i]-v))), squares+float64(v*v)
	}
	return largest / math.Sqrt(squares/float64(len(want)))
}

func agreesWithDiffusers(t *testing.T, a *Autoencoder, path string) {
	tensors, _, err := safetensors.Read(path)
	must(t, err)
	golden := map[string]safetensors.Tensor{}
	for _, tensor := range tensors {
		golden[tensor.Name] = tensor
	}
	dims := golden["images"].Dims
	shape := device.Shape{C: dims[1], H: dims[2], W: dims[3]}
	var images pictures
	var ids []int
	for values := range slices.Chunk(golden["images"].Data, shape.Len()) {
		image := make([]uint8, len(values))
		for i, v := range values {
			image[i] = uint8(v)
		}
		images, ids = append(images, image), append(ids, len(ids))
	}
	decoder, err := a.Decoder(choice.Current(), 1, shape)
	must(t, err)
	var decoded []float32
	noise := golden["noise"].Data
	must(t, decoder.decode(t.Context(), slices.Collect(slices.Chunk(noise, len(noise)/len(ids))), func(_ int, image []float32) { decoded = append(decoded, image...) }))
	encoding, decoding := distance(slices.Concat(encoded(t, a, 1, shape, images, ids...)...), golden["latents"].Data), distance(decoded, golden["decoded"].Data)
	t.Logf("%s: latents are %.1e from diffusers', images %.1e", path, encoding, decoding)
	if !(max(encoding, decoding) < 1e-4) {
		t.Error("that is more than rounding")
	}
}

func TestAgreesWithDiffusers(t *testing.T) {
	for _, variant := range variants {
		agreesWithDiffusers(t, load(t, variant), filepath.Join("testdata", variant, "golden.safetensors"))
	}
}

// TestAPublishedAutoencoder takes Stable Diffusion's, whose files have the names of diffusers 0.4.
func TestAPublishedAutoencoder(t *testing.T) {
	testtier.Need(t, "runs a network of 84 million parameters")
	const name = "sd-vae-ft-mse"
	folder := filepath.Join(os.Getenv("DPLODA_MODELS"), name)
	if _, err := os.Stat(folder); err != nil {
		t.Skipf("set DPLODA_MODELS to a folder that holds %s to run this test; docs/bases.md#latent-bases says how to get it", name)
	}
	a, err := Load(folder)
	must(t, err)
	agreesWithDiffusers(t, a, filepath.Join("testdata", name+".safetensors"))
}

// TestSaved: what is saved is the same autoencoder, and says to diffusers what its own file did.
func TestSaved(t *testing.T) {
	for _, variant := range variants {
		a, folder := load(t, variant), t.TempDir()
		a.Origin = Origin{PublicData: "drawings", ConfigHash: "ab"}
		must(t, a.Save(folder))
		again, err := Load(folder)
		must(t, err)
		if !reflect.DeepEqual(again, a) {
			t.Errorf("%s is another one after it was saved", variant)
		}
		ours, theirs := keysOf(t, folder), keysOf(t, filepath.Join("testdata", variant))
		for key, value := range ours {
			if !reflect.DeepEqual(value, theirs[key]) && (key != "shift_factor" || value != 0.0 || theirs[key] != nil) {
				t.Errorf("%s: %s is %v, and diffusers saved %v", variant, key, value, theirs[key])
			}
		}
		a.Origin.PublicData = "drawings\n| ε | 0 |"
		must(t, a.Save(folder))
		if _, err := Load(folder); err == nil || !strings.Contains(err.Error(), "one line of text") {
			t.Errorf("an origin that would read as a statement's rows: %v", err)
		}
	}
}

func keysOf(t testing.TB, folder string) (keys map[string]any) {
	content, err := os.ReadFile(filepath.Join(folder, diffusers.ConfigFile))
	must(t, err)
	must(t, json.Unmarshal(content, &keys))
	return keys
}

func TestConfigsThatAreRefused(t *testing.T) {
	for _, c := range []struct {
		variant, key string
		value        any
		want         string
	}{
		{"kl", "_class_name", "AutoencoderDC", `_class_name is "AutoencoderDC"; dploda takes`},
		{"kl", "latents_mean", []int{1, 2, 3, 4}, "latents_mean is [1,2,3,4]; dploda supports null"},
		{"kl", "down_block_types", []string{"AttnDownEncoderBlock2D"}, "down_block_types is"},
		{"kl", "out_channels", 4, "out_channels is 4; dploda supports 3"},
		{"kl", "in_channels", 4, "in_channels is 4"},
		{"kl", "scaling_factor", 0, "scaling_factor is 0"},
		{"kl", "norm_num_groups", 4, "does not divide"},
		{"kl", "layers_per_block", "two", "not of its type"},
		{"kl", "block_out_channels", []int{}, "the length of block_out_channels has 0"},
		{"kl", "patch_size", 2, `"patch_size" is not one that dploda knows`},
		{"vq", "norm_type", "spatial", `norm_type is "spatial"`},
		{"tiny", "act_fn", "silu", `act_fn is "silu"; dploda supports "relu"`},
		{"tiny", "num_decoder_blocks", []int{1}, "must have as many entries"},
		{"tiny", "encoder_block_out_channels", []int{4, 8, 8}, "as many channels"},
	} {
		keys := keysOf(t, filepath.Join("testdata", c.variant))
		keys[c.key] = c.value
		content, err := json.Marshal(keys)
		must(t, err)
		if _, err := ParseConfig(content); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s with %s %v: %v, want %q", c.variant, c.key, c.value, err, c.want)
		}
	}
}

// FuzzParseConfig: a config that is taken can be built, and is read again as it is written.
func FuzzParseConfig(f *testing.F) {
	for _, variant := range variants {
		content, err := os.ReadFile(filepath.Join("testdata", variant, diffusers.ConfigFile))
		must(f, err)
		f.Add(content)
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		c, err := ParseConfig(content)
		if err != nil {
			return
		}
		_, err = c.parameters()
		must(t, err)
		written, err := json.Marshal(c)
		must(t, err)
		if again, err := ParseConfig(written); err != nil || !reflect.DeepEqual(again, c) {
			t.Errorf("%s is read as %+v, %v", written, again, err)
		}
	})
}

// TestALatentDependsOnItsImageAlone: in any lane and company, whole or in tiles, on any number of threads.
func TestALatentDependsOnItsImageAlone(t *testing.T) {
	a := load(t, "kl")
	for _, shape := range []device.Shape{{C: 3, H: 8, W: 12}, {C: 3, H: 4, W: 512}} {
		images, ids := randomPictures(19, shape), make([]int, 19)
		for i := range ids {
			ids[i] = len(ids) - 1 - i
		}
		together := encoded(t, a, 2, shape, images, ids...)
		for _, at := range []int{0, 5, 18} { // the tiles of the sixth lie in two groups
			if alone := encoded(t, a, 1, shape, images, ids[at]); !slices.Equal(alone[0], together[at]) {
				t.Errorf("%v: image %d has another latent among others", shape, ids[at])
			}
		}
		if slices.Equal(together[0], together[1]) {
			t.Errorf("%v: two images have one latent", shape)
		}
	}
}

func TestLatentsThatAreNoNumbersGiveNoImage(t *testing.T) {
	for _, variant := range variants {
		a := load(t, variant)
		shape := device.Shape{C: a.Config.ImageChannels, H: 8, W: 8}
		d, err := a.Decoder(choice.Current(), 1, shape)
		must(t, err)
		latent := slices.Repeat([]float32{float32(math.NaN())}, d.whole(d.in).Len())
		if err := d.Decode(t.Context(), [][]float32{latent}, func(int, []uint8) { t.Errorf("%s: an image", variant) }); !errors.Is(err, diffusion.ErrNotNumbers) {
			t.Errorf("%s: %v", variant, err)
		}
	}
}
