package sampling

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/hub"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/results"
)

// FindEncoder says where the encoder of a fine-tuned model is: a folder with its hash, or else its
// name on the hub, for the caller to download. It is "" if the model needs none, cannot be read, or
// if nothing is found.
func FindEncoder(files SharedFiles) string {
	if _, err := files.fromRun(); err != nil {
		return ""
	}
	recipe, _, err := readRecipe(files.Adapter)
	if err != nil || recipe.Encoder == "" {
		return ""
	}
	return files.findEncoder(recipe)
}

// findEncoder looks where the run's config says, and near the adapter.
func (f SharedFiles) findEncoder(recipe *results.Recipe) string {
	sameWeights := "" // the last resort, so that openEncoder says what differs
	holds := func(folder string) bool {
		m, err := vit.Load(folder)
		if err != nil || m.Hash != recipe.Encoder {
			return false
		}
		sameWeights = cmp.Or(sameWeights, folder)
		return m.CheckSettings(recipe.EncoderSettings) == nil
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
	case hub.IsRef(named) && (recipe.Encoder != vit.DefaultHash || !strings.HasPrefix(vit.Default, named)): // Default pins its commit
		return named
	case recipe.Encoder == vit.DefaultHash:
		return vit.Default
	}
	return sameWeights
}

// openEncoder loads the one that is given or, if none is, the recipe's. It returns nil if that names none.
func (f SharedFiles) openEncoder(recipe *results.Recipe) (*vit.Model, error) {
	hash := recipe.Encoder
	if hash == "" {
		if f.Encoder != "" {
			return nil, badOption("this run has no encoder: leave --encoder out")
		}
		return nil, nil
	}
	folder := f.Encoder
	if folder == "" {
		folder = f.findEncoder(recipe)
	}
	if hub.IsRef(folder) && !disk.Exists(folder) {
		return nil, fmt.Errorf("%s is sampled with the encoder %s: download it, and give its folder", f.Adapter, folder)
	}
	if folder == "" {
		return nil, fmt.Errorf("%s is sampled with an encoder that is not near that file (sha256 %.12s…): give its folder or hf:OWNER/NAME with --encoder", f.Adapter, hash)
	}
	m, err := vit.Load(folder)
	if err == nil && m.Hash != hash {
		return nil, fmt.Errorf("the encoder in %s is not the run's (sha256 %.12s…, not %.12s…): it must be the one that the run was trained with", folder, m.Hash, hash)
	}
	if err := m.CheckSettings(recipe.EncoderSettings); err != nil {
		return nil, fmt.Errorf("the encoder in %s is not the run's, though it has its weights: %w", folder, err)
	}
	return m, err
}
