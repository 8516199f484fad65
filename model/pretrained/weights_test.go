package pretrained

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/model/denoiser"
)

// TestWeightsHoweverStored checks that a base loads, and is uploaded, as from one plain file.
func TestWeightsHoweverStored(t *testing.T) {
	original := filepath.Join("..", "unet", "testdata", "ddpm")
	config, err1 := os.ReadFile(filepath.Join(original, denoiser.ConfigFile))
	tensors, _, err2 := safetensors.Read(filepath.Join(original, denoiser.WeightsFile))
	whole, err3 := safetensors.Encode(tensors, nil)
	want, err4 := Load(original)
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		t.Fatal(err)
	}
	for name, store := range map[string]func() error{
		"variant": func() error { return os.WriteFile("diffusion_pytorch_model.fp16.safetensors", whole, 0o644) },
		"shards": func() error {
			return errors.Join(safetensors.Write("1.safetensors", tensors[:5], nil), safetensors.Write("2.safetensors", tensors[5:], nil),
				os.WriteFile(denoiser.WeightsFile+".index.json", []byte(`{"weight_map": {"a": "1.safetensors", "b": "2.safetensors"}}`), 0o644))
		},
		"shared store": func() error {
			blob := "../../blobs/ab/" + strings.Repeat("ab", 32)
			return errors.Join(os.MkdirAll("../../../blobs/ab", 0o755), os.Mkdir("../../blobs", 0o755), os.WriteFile("../"+blob, whole, 0o644),
				os.Symlink(blob, "../../blobs/etag"), os.Symlink("../../blobs/etag", denoiser.WeightsFile))
		},
	} {
		t.Run(name, func(t *testing.T) {
			folder := filepath.Join(t.TempDir(), "models--a--b", "snapshots", "commit")
			if err := os.MkdirAll(folder, 0o755); err != nil {
				t.Fatal(err)
			}
			t.Chdir(folder)
			stored := errors.Join(os.WriteFile(denoiser.ConfigFile, config, 0o644), store())
			got, err1 := Load(folder)
			source, err2 := Open(folder, "")
			if err := errors.Join(stored, err1, err2); err != nil {
				t.Fatal(err)
			}
			var uploaded []byte
			for k := range source.Pieces() {
				piece, err := source.Piece(k)
				if err != nil {
					t.Fatal(err)
				}
				uploaded = append(uploaded, piece...)
			}
			if got.Hash != want.Hash || !bytes.Equal(uploaded, slices.Concat(config, whole)) {
				t.Errorf("hash %s, want %s; %d bytes are uploaded", got.Hash, want.Hash, len(uploaded))
			}
		})
	}
}
