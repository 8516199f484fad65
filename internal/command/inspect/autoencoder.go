package inspect

import (
	"fmt"
	"path/filepath"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/model/autoencoder"
	"github.com/dploda/dploda/model/denoiser"
)

// autoencoderFacts is an autoencoder's folder or, without what its weights tell, its config.json.
type autoencoderFacts struct {
	header
	Config     autoencoder.Config `json:"config"`
	Parameters int                `json:"parameters,omitempty"`
	Hash       string             `json:"sha256,omitempty"`
	PublicData string             `json:"public_data,omitempty"`
}

func (f *autoencoderFacts) title() string {
	if f.Hash == "" {
		return fmt.Sprintf("the config of an autoencoder (%s)", f.Config.Class)
	}
	return fmt.Sprintf("an autoencoder (%s) of %d parameters", f.Config.Class, f.Parameters)
}

func (f *autoencoderFacts) rows(t *terminal.Table) {
	c := f.Config
	t.Row("images", "%s; %d x %[2]d pixels become one latent", terminal.Count(c.ImageChannels, "channel"), c.Factor())
	t.Row("latents", "shifted by %g, scaled by %g", c.Shift, c.Scaling)
	if f.Hash != "" {
		t.Row("sha256", "%s", f.Hash)
		t.Row("trained on", "%s", f.PublicData)
	}
}

// isAutoencoder says whether a folder has the config of one.
func isAutoencoder(folder string) bool {
	content, err := disk.ReadAtMost(filepath.Join(folder, denoiser.ConfigFile), maxJSON)
	if err == nil {
		_, err = autoencoder.ParseConfig(content)
	}
	return err == nil
}

func inspectAutoencoder(path string) (facts, error) {
	a, err := autoencoder.Load(path)
	if err != nil {
		return nil, err
	}
	return &autoencoderFacts{header{"autoencoder", path}, a.Config, a.Parameters(), a.Hash, a.TrainedOn()}, nil
}

func inspectAutoencoderConfig(path string, content []byte) (facts, error) {
	c, err := autoencoder.ParseConfig(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return &autoencoderFacts{header: header{"autoencoder-config", path}, Config: c}, nil
}
