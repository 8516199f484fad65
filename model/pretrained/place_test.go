package pretrained

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/diffusion"
)

// A network is found in its own folder, in a pipeline's, and inside one, and
// its scheduler with it; dploda.json stands above any scheduler.
func TestWhereABaseLies(t *testing.T) {
	root := t.TempDir()
	write := func(name, content string) {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	network := func(folder string) {
		for _, name := range []string{denoiser.ConfigFile, denoiser.WeightsFile} {
			content, err := os.ReadFile(filepath.Join("..", "unet", "testdata", "ddpm", name))
			if err != nil {
				t.Fatal(err)
			}
			write(filepath.Join(folder, name), string(content))
		}
	}
	network("alone")
	network("pipe/unet")
	write("pipe/model_index.json", `{"unet": ["diffusers", "UNet2DModel"]}`)
	write("pipe/scheduler/scheduler_config.json", ddpmScheduler)
	network("old")
	write("old/model_index.json", `{}`)
	write("old/scheduler_config.json", ddpmScheduler)
	network("latent/unet")
	write("latent/model_index.json", `{"vqvae": ["diffusers", "VQModel"]}`)
	write("latent/scheduler/scheduler_config.json", ddpmScheduler)
	network("latent/unet_ema")
	network("latent/checkpoint-500/unet")
	network("latent-flat")
	write("latent-flat/model_index.json", `{"vae": [null, null]}`)
	network("renamed/unet")
	write("renamed/model_index.json", `{"movq": ["diffusers", "VQModel"]}`)
	network("copied/unet")
	write("copied/vae/config.json", `{}`)
	network("collection/mine") // beside a coder of something else
	write("collection/vae/config.json", `{}`)
	network("parts/unet")
	write("parts/scheduler/scheduler_config.json", ddpmScheduler)
	network("pipe/checkpoint-9/unet")
	if err := os.Symlink(filepath.Join(root, "latent", "unet"), filepath.Join(root, "link")); err != nil {
		t.Fatal(err)
	}
	network("script/best_model")
	network("script/checkpoints/epoch-3")
	write("script/noise_scheduler/scheduler_config.json", ddpmScheduler)
	network("beside/ema")
	write("beside/scheduler_config.json", ddpmScheduler)
	network("named/unet")
	write("named/model_index.json", `{"sampler": ["diffusers", "HeunDiscreteScheduler"]}`)
	write("named/sampler/scheduler_config.json", strings.NewReplacer("DDPM", "HeunDiscrete", "null", "null, \"x\": -Infinity").Replace(ddpmScheduler))
	network("two/model")
	write("two/train_scheduler/scheduler_config.json", ddpmScheduler)
	write("two/val_scheduler/scheduler_config.json", `{}`)
	network("accelerate")
	if err := os.Rename(filepath.Join(root, "accelerate", denoiser.WeightsFile), filepath.Join(root, "accelerate", "model.safetensors")); err != nil {
		t.Fatal(err)
	}
	network("ve/unet")
	write("ve/model_index.json", `{}`)
	write("ve/scheduler/scheduler_config.json", `{"_class_name": "ScoreSdeVeScheduler"}`)
	for _, c := range []struct {
		source    string
		timesteps int
		want      string // of the error
	}{
		{"alone", 1000, ""}, {"pipe", 500, ""}, {"pipe/unet", 500, ""}, {"old", 500, ""},
		{"latent", 0, `latent/model_index.json names a "vqvae", on whose latents the network works, and its folder is missing`},
		{"latent/unet", 0, `latent/model_index.json names a "vqvae", on whose latents the network works`},
		{"latent/unet_ema", 0, `latent/model_index.json names a "vqvae"`},
		{"latent/checkpoint-500/unet", 0, `latent/model_index.json names a "vqvae"`},
		{"link", 0, `latent/model_index.json names a "vqvae"`},
		{"latent-flat", 0, `latent-flat/model_index.json names a "vae"`},
		{"renamed/unet", 0, `renamed/model_index.json names a "movq"`},
		{"copied/unet", 0, `copied/vae/config.json: _class_name is ""`},
		{"collection/mine", 1000, ""}, {"parts/unet", 500, ""}, {"pipe/checkpoint-9/unet", 500, ""},
		{"script/best_model", 500, ""}, {"script/checkpoints/epoch-3", 500, ""}, {"beside/ema", 500, ""},
		{"named", 500, ""}, {"named/unet", 500, ""}, {"accelerate", 1000, ""},
		{"two/model", 0, "differ in prediction or noise"},
		{"ve/unet", 0, "ve/scheduler/scheduler_config.json: _class_name is"},
		{"ve", 0, "ve/scheduler/scheduler_config.json: _class_name is"},
		{"nowhere", 0, "a diffusers pipeline's folder with such a unet/"},
	} {
		b, err := Load(filepath.Join(root, c.source))
		if c.want != "" {
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: %v, want %q", c.source, err, c.want)
			}
			continue
		}
		if err == nil {
			_, _, err = b.Schedule()
		}
		if err != nil {
			t.Fatalf("%s: %v", c.source, err)
		}
		if b.Traits.Timesteps != c.timesteps || (c.timesteps == 500) != (b.Traits.Prediction == diffusion.Velocity) {
			t.Errorf("%s: %+v", c.source, b.Traits)
		}
		inferred := strings.HasPrefix(c.source, "script/") || c.source == "beside/ema"
		if b.Assumed != (c.timesteps == 1000) || (b.Assumed || inferred) != (len(b.Notes) == 1) {
			t.Errorf("%s: notes %q", c.source, b.Notes)
		}
		if c.source == "pipe" { // as it was taken, so it comes back
			if err := b.Save(filepath.Join(root, "pipe", "unet")); err != nil {
				t.Fatal(err)
			}
			write("pipe/scheduler/scheduler_config.json", `{"prediction_type": "epsilon"}`)
			again, err := Load(filepath.Join(root, "pipe"))
			if err != nil || again.Traits != b.Traits {
				t.Errorf("saved as %+v, read as %+v (error %v)", b.Traits, again.Traits, err)
			}
			write("pipe/scheduler/scheduler_config.json", ddpmScheduler)
			if err := os.Remove(filepath.Join(root, "pipe", "unet", traitsFile)); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// TestUsualSchedulerChangesNoBase: stored runs that were begun without a base's scheduler go on where
// that says what was assumed.
func TestUsualSchedulerChangesNoBase(t *testing.T) {
	root := t.TempDir()
	folder, scheduler := filepath.Join(root, "unet"), filepath.Join(root, "scheduler")
	for _, dir := range []string{folder, scheduler} {
		if err := os.Mkdir(dir, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{denoiser.ConfigFile, denoiser.WeightsFile} {
		content, err := os.ReadFile(filepath.Join("..", "unet", "testdata", "ddpm", name))
		if err == nil {
			err = os.WriteFile(filepath.Join(folder, name), content, 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	alone, err := Load(folder)
	if err != nil {
		t.Fatal(err)
	}
	for content, same := range map[string]bool{
		`{"_class_name": "DDPMScheduler", "beta_start": 0.0001, "beta_end": 0.02, "beta_schedule": "linear", "num_train_timesteps": 1000, "prediction_type": "epsilon"}`: true,
		`{"_class_name": "DDPMScheduler", "beta_end": 0.01}`:                  false,
		`{"_class_name": "DDPMScheduler", "prediction_type": "v_prediction"}`: false,
	} {
		if err := os.WriteFile(filepath.Join(scheduler, SchedulerFile), []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
		if b, err := Load(folder); err != nil || (b.Traits == alone.Traits) != same {
			t.Errorf("%s: %+v, %v", content, b.Traits, err)
		}
	}
}
