// Package diffusers reads and writes a network's folder as diffusers' save_pretrained has it.
// What the network computes is its own package's affair.
package diffusers

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/system/disk"
)

// The files of a network's folder.
const (
	ConfigFile  = "config.json"
	WeightsFile = "diffusion_pytorch_model.safetensors"
)

// maxConfigBytes bounds config.json; real ones have 1 to 2 kB.
const maxConfigBytes = 1 << 20

// ReadConfig returns the content of a config.json.
func ReadConfig(path string) ([]byte, error) { return disk.ReadRegular(path, maxConfigBytes) }

// WeightsPath returns where a folder's weights are, as safetensors.ReadWeights takes it: under diffusers'
// name or, failing that, under the one that accelerate and safetensors' save_model give.
func WeightsPath(folder string) string {
	usual, other := filepath.Join(folder, WeightsFile), filepath.Join(folder, "model.safetensors")
	if !disk.Exists(safetensors.Locate(usual)) && disk.Exists(safetensors.Locate(other)) {
		return other
	}
	return usual
}

// ReadWeights returns the tensors of a folder and their file's metadata.
func ReadWeights(folder string) ([]safetensors.Tensor, map[string]string, error) {
	tensors, metadata, err := safetensors.ReadWeights(WeightsPath(folder), nil)
	if !errors.Is(err, fs.ErrNotExist) {
		return tensors, metadata, err
	}
	others, _ := filepath.Glob(filepath.Join(folder, "diffusion_pytorch_model*.safetensors*")) // the pattern is right
	if len(others) > 0 {
		return nil, nil, fmt.Errorf("%w; there is %s: load that variant or those shards in diffusers and save them again as one file with save_pretrained", err, filepath.Base(others[0]))
	}
	if others, _ = filepath.Glob(filepath.Join(folder, "*.safetensors")); len(others) > 0 {
		return nil, nil, fmt.Errorf("%w; there is %s: give it that name if it holds the network", err, filepath.Base(others[0]))
	}
	return nil, nil, fmt.Errorf("%w; dploda reads safetensors only, so save a .bin checkpoint again with safe_serialization=True", err)
}

// Save writes a folder that from_pretrained reads. Equal arguments give equal bytes.
func Save(folder string, config []byte, tensors []safetensors.Tensor, metadata map[string]string) error {
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return err
	}
	all := map[string]string{"format": "pt"} // which diffusers and transformers ask for
	for key, value := range metadata {
		all[key] = value
	}
	// Weights first: a folder with a config is whole.
	if err := safetensors.Write(filepath.Join(folder, WeightsFile), tensors, all); err != nil {
		return err
	}
	return disk.Replace(filepath.Join(folder, ConfigFile), config, 0o644)
}

// Hash names a network: SHA-256, in hexadecimal, of its config and its weights.
func Hash(config []byte, tensors []safetensors.Tensor) (string, error) {
	weights, err := safetensors.Digest(tensors)
	if err != nil {
		return "", err
	}
	return hex.EncodeToString(digest(append(digest(config), weights...))), nil
}

func digest(content []byte) []byte {
	sum := sha256.Sum256(content)
	return sum[:]
}
