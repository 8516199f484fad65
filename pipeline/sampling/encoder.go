package sampling

import (
	"fmt"
	"path/filepath"

	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/network/hub"
	"github.com/dploda/dploda/internal/storage/disk"
	"github.com/dploda/dploda/internal/vit"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/encoder"
	"github.com/dploda/dploda/pipeline/results"
)

// FindEncoder says where the encoder of a fine-tuned model is: a folder with its hash, or else its
// name on the hub, for the caller to download. It is "" if the model needs none, cannot be read, or
// if nothing is found.
func FindEncoder(files SharedFiles) string {
	if files.Run != "" {
		if _, err := files.fromRun(); err != nil {
			return ""
		}
	}
	h, _, err := adapter.ReadHeader(files.Adapter)
	if err != nil {
		return ""
	}
	recipe, err := results.ParseRecipe(h.Sampling)
	if err != nil || recipe.Encoder == "" {
		return ""
	}
	return files.findEncoder(recipe.Encoder)
}

// findEncoder looks where the run's config says, and near the adapter.
func (f SharedFiles) findEncoder(hash string) string {
	holds := func(folder string) bool {
		found, err := encoder.WeightsHash(folder)
		return err == nil && found == hash
	}
	named := ""
	if spec, err := config.ReadRun(filepath.Join(f.Run, "config.yaml")); f.Run != "" && err == nil {
		named = spec.Encoder()
	}
	if named != "" && holds(named) {
		return named
	}
	for folder := range basesNear(filepath.Dir(f.Adapter)) {
		if holds(folder) {
			return folder
		}
	}
	switch {
	case hash == vit.DefaultHash:
		return vit.Default
	case hub.IsRef(named):
		return named
	}
	return ""
}

// openEncoder loads the one that is given or, if none is, the one with the hash. It returns nil for no hash.
func (f SharedFiles) openEncoder(hash string) (*vit.Model, error) {
	if hash == "" {
		if f.Encoder != "" {
			return nil, badOption("this run has no encoder: leave --encoder out")
		}
		return nil, nil
	}
	folder := f.Encoder
	if folder == "" {
		folder = f.findEncoder(hash)
	}
	if hub.IsRef(folder) && !disk.Exists(folder) {
		return nil, fmt.Errorf("%s is sampled with the encoder %s: download it, and give its folder", f.Adapter, folder)
	}
	if folder == "" {
		return nil, fmt.Errorf("%s is sampled with an encoder that is not near that file (sha256 %.12s…): give its folder or hf:OWNER/NAME with --encoder", f.Adapter, hash)
	}
	m, err := vit.Load(folder)
	if err == nil && m.Hash != hash {
		return nil, fmt.Errorf("the encoder in %s is not the run's (sha256 %.12s…, not %.12s…): give that one with --encoder", folder, m.Hash, hash)
	}
	return m, err
}
