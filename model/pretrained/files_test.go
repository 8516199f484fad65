package pretrained

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/format/bases"
	"github.com/dploda/dploda/model/denoiser"
)

// TestBaseFiles: the files of every kind of folder make the same base when they
// lie side by side, as they do on a cluster's nodes; all that is read is among
// them.
func TestBaseFiles(t *testing.T) {
	root := t.TempDir()
	write := func(path string, content []byte) {
		t.Helper()
		path = filepath.Join(root, path)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, folder := range []string{"alone", "pipe/unet", "old"} {
		for _, name := range []string{denoiser.ConfigFile, denoiser.WeightsFile} {
			content, err := os.ReadFile(filepath.Join("..", "unet", "testdata", "ddpm", name))
			if err != nil {
				t.Fatal(err)
			}
			write(filepath.Join(folder, name), content)
		}
	}
	write("pipe/model_index.json", []byte(`{"unet": ["diffusers", "UNet2DModel"]}`))
	write("pipe/scheduler/scheduler_config.json", []byte(ddpmScheduler))
	write("pipe/unet/private.txt", []byte("no part of it"))
	write("old/model_index.json", []byte(`{}`))
	write("old/scheduler_config.json", []byte(ddpmScheduler))
	ours := filepath.Join("..", "..", "cmd", "dploda", "testdata", "base")
	for source, want := range map[string]int{
		filepath.Join(root, "alone"): 2, filepath.Join(root, "pipe"): 3, filepath.Join(root, "pipe", "unet"): 3, filepath.Join(root, "old"): 3, ours: 3,
	} {
		files, err := filesOf(source)
		if err != nil || len(files) != want {
			t.Fatal(source, files, err)
		}
		flat := t.TempDir()
		for name, path := range files {
			content, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(flat, name), content, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		there, err1 := Load(source)
		here, err2 := Load(flat)
		if err1 != nil || err2 != nil || there.Hash != here.Hash || there.Traits != here.Traits {
			t.Errorf("%s: another base where its files lie side by side: %v, %v", source, err1, err2)
		}
		if base, err := Open(source, ""); err != nil || len(base.Files) != want {
			t.Error(source, err)
		}
	}
	// Where it is looked for, and what needs no upload.
	if base, err := Open("alone", filepath.Join(root, "run.yaml")); err != nil || base == nil {
		t.Error(err)
	}
	for _, name := range []string{"builtin:demo", (bases.Hash{}).Name()} {
		if base, err := Open(name, ""); base != nil || err != nil {
			t.Error(name, base, err)
		}
	}
	if _, err := Open("nowhere", filepath.Join(root, "run.yaml")); err == nil || !strings.Contains(err.Error(), "base nowhere: ") {
		t.Error(err)
	}
	if _, err := Load((bases.Hash{}).Name()); err == nil || !strings.Contains(err.Error(), "give the folder of its files") {
		t.Error(err)
	}
	// A file that is no model's is not uploaded, whatever it is called.
	write("alone/dploda.json", []byte("a secret"))
	if _, err := Open(filepath.Join(root, "alone"), ""); err == nil || !strings.Contains(err.Error(), "dploda.json is damaged") {
		t.Error(err)
	}
}
