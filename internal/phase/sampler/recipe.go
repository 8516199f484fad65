package sampler

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"

	"github.com/dploda/dploda/internal/format/jsonfile"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/model/diffusion"
)

// Recipe has everything besides the tensors that is needed to sample from share/ as the run did. It is stored in the
// metadata of adapter.safetensors. Everything in it is a public setting or was released.
type Recipe struct {
	Format  int      `json:"format"`           // 1
	Name    string   `json:"name"`             // of the run
	RunID   string   `json:"run_id"`           // as in privacy.json; the run's images follow from it
	Public  bool     `json:"public,omitempty"` // the run's images were declared public
	Classes []string `json:"classes"`
	// TimeRange are the timesteps [from, to) at which the adapters are on.
	TimeRange   [2]int        `json:"time_range"`
	Autoencoder string        `json:"autoencoder_sha256,omitempty"`  // of the base; the adapter itself names its network
	TextEncoder string        `json:"text_encoder_sha256,omitempty"` // likewise
	Encoder     string        `json:"encoder_sha256,omitempty"`      // of the guide's
	Mixture     *Starts       `json:"mixture,omitempty"`
	Image       []int         `json:"image,omitempty"`     // the config's key
	Thumbnail   []int         `json:"thumbnail,omitempty"` // likewise
	Sample      config.Sample `json:"sample"`              // of the run's own images
	// EncoderSettings complete the identity of Encoder, as JSON. Without them only its hash is checked.
	EncoderSettings string `json:"encoder_settings,omitempty"`
	// Files has the SHA-256 of each file beside the adapter that carries its own sampling settings.
	Files map[string]string `json:"files,omitempty"`

	Superseded
}

// RecipeFormat is the version in Recipe.Format.
const RecipeFormat = 1

// Encode returns the recipe as the adapter's metadata hold it.
func (r *Recipe) Encode() (string, error) {
	content, err := json.Marshal(r)
	return string(content), err
}

// ParseRecipe reads what Encode wrote. Its errors continue a sentence that begins with the file's path.
func ParseRecipe(text string) (*Recipe, error) {
	if text == "" {
		return nil, errors.New("does not say how to sample from it: no run wrote it, or its metadata were removed; take it from a run's share/")
	}
	var r Recipe
	if err := jsonfile.DecodeStrict([]byte(text), &r); err != nil {
		return nil, fmt.Errorf("does not say how to sample from it: its metadata are damaged: %w", err)
	}
	if r.Format != RecipeFormat {
		return nil, fmt.Errorf("says how to sample from it in format %d; this dploda reads format %d", r.Format, RecipeFormat)
	}
	return &r, r.validate()
}

func (r *Recipe) validate() error {
	id, err := hex.DecodeString(r.RunID)
	switch {
	case err != nil || len(id) != 16:
		return fmt.Errorf("has the run id %q, which is none", r.RunID)
	case len(r.Classes) == 0:
		return errors.New("names no classes")
	case r.Mixture != nil && !(r.Mixture.Noise >= 0 && r.Mixture.Noise <= config.MaxMixtureNoise && r.TimeRange[1] > 0):
		return fmt.Errorf("starts from a mixture with noise %v, which cannot be", r.Mixture.Noise)
	case r.TimeRange[0] < 0 || r.TimeRange[0] > r.TimeRange[1]:
		return fmt.Errorf("has the time range %v, which is none", r.TimeRange)
	}
	if err := r.Sample.Validate(); err != nil {
		return fmt.Errorf("asks for what cannot be: %w", err)
	}
	return nil
}

// AddFile enters a file in Files.
func (r *Recipe) AddFile(name, hash string) {
	if r.Files == nil {
		r.Files = map[string]string{}
	}
	r.Files[name] = hash
}

// Hashes returns the SHA-256 of every file that sampling needs beside the adapter, by its name in share/.
func (r *Recipe) Hashes() map[string]string {
	hashes := r.Superseded.hashes()
	if r.Mixture != nil {
		hashes["mixture.safetensors"] = r.Mixture.Hash
	}
	maps.Copy(hashes, r.Files)
	maps.DeleteFunc(hashes, func(_, hash string) bool { return hash == "" })
	return hashes
}

// Times returns TimeRange as a diffusion.Range.
func (r *Recipe) Times() diffusion.Range {
	return diffusion.Range{From: r.TimeRange[0], To: r.TimeRange[1]}
}

// Starts is the part of a Recipe that says how diffusion starts from a mixture.
type Starts struct {
	Hash  string  `json:"sha256"` // of mixture.safetensors
	Noise float64 `json:"noise"`  // mixture.noise
}
