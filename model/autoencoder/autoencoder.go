// Package autoencoder takes images to the latents on which a latent diffusion model works
// (Rombach et al. 2022, arXiv 2112.10752), and back. It computes diffusers' AutoencoderKL,
// AutoencoderTiny and VQModel from the folders that diffusers saves, and MONAI's AutoencoderKL, and says how a small
// AutoencoderTiny is trained.
//
// A latent is a function of one image, the autoencoder and the kind of device: it has the same
// bits in any company and for any number of threads. Differential privacy rests on that, and on
// the autoencoder being public.
package autoencoder

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"unicode"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/nn/diffusers"
	"github.com/dploda/dploda/internal/system/disk"
)

// Autoencoder is a network with its weights. It is read-only, and may be shared by goroutines.
type Autoencoder struct {
	Config Config
	Hash   string // sha256 over config and weights
	Origin Origin
	// Untiled computes every image in one piece, as the network's library does. Memory then grows with the image.
	Untiled bool

	params  []device.Param
	tensors map[string][]float32
}

// Origin is what the metadata of the weights say of their training; nothing, if it took place
// elsewhere.
type Origin struct {
	PublicData string // the images
	ConfigHash string // of the pre-training
}

// The keys of an Origin in the metadata.
const (
	publicDataKey = "dploda.public_data"
	configHashKey = "dploda.config_hash"
)

// TrainedOn names the images that the autoencoder has learned from.
func (a *Autoencoder) TrainedOn() string {
	return cmp.Or(a.Origin.PublicData, "images that the autoencoder does not name")
}

// Load reads an autoencoder's folder.
func Load(folder string) (*Autoencoder, error) {
	bare, err := LoadConfig(folder)
	if err != nil {
		return nil, err
	}
	tensors, metadata, err := diffusers.ReadWeights(folder)
	if err != nil {
		return nil, err
	}
	a, err := fromTensors(bare.Config, tensors, Origin{PublicData: metadata[publicDataKey], ConfigHash: metadata[configHashKey]})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Join(folder, diffusers.WeightsFile), err)
	}
	return a, nil
}

// LoadConfig is Load without the weights.
func LoadConfig(folder string) (*Autoencoder, error) {
	path := filepath.Join(folder, diffusers.ConfigFile)
	content, err := diffusers.ReadConfig(path)
	if err != nil {
		return nil, err
	}
	c, err := ParseConfig(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return &Autoencoder{Config: c}, nil
}

func fromTensors(c Config, tensors []safetensors.Tensor, o Origin) (a *Autoencoder, err error) {
	if strings.ContainsFunc(o.PublicData, unicode.IsControl) {
		return nil, fmt.Errorf("%s must be one line of text: the privacy statements of runs quote it", publicDataKey)
	}
	a = &Autoencoder{Config: c, Origin: o, Untiled: c.Class == MONAI}
	if a.params, err = c.parameters(); err != nil {
		return nil, err
	}
	if a.tensors, err = diffusers.Match(a.params, tensors); err != nil {
		return nil, err
	}
	a.Hash, err = diffusers.Hash(a.configBytes(), a.list())
	return a, err
}

// Parameters is the number of weights.
func (a *Autoencoder) Parameters() (n int) {
	for _, p := range a.params {
		n += p.Len()
	}
	return n
}

// Save writes the folder, which diffusers' from_pretrained reads.
func (a *Autoencoder) Save(folder string) error {
	var metadata map[string]string
	if a.Origin != (Origin{}) {
		metadata = map[string]string{publicDataKey: a.Origin.PublicData, configHashKey: a.Origin.ConfigHash}
	}
	if err := diffusers.Save(folder, a.configBytes(), a.list(), metadata); err != nil {
		return err
	}
	return disk.SyncFolder(folder)
}

func (a *Autoencoder) configBytes() []byte {
	content, _ := json.MarshalIndent(a.Config, "", "  ") // valid, so its numbers are finite
	return append(content, '\n')
}

func (a *Autoencoder) list() []safetensors.Tensor {
	tensors := make([]safetensors.Tensor, len(a.params))
	for i, p := range a.params {
		tensors[i] = safetensors.Tensor{Name: p.Name, Dims: p.Dims, Data: a.tensors[p.Name]}
	}
	return tensors
}
