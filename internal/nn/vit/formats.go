package vit

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/system/disk"
)

const takeTransformers = "an encoder is a DINOv2's folder in the format of transformers, with " + ConfigFile + " and " + WeightsFile +
	", as 'hf download facebook/dinov2-small --local-dir FOLDER' writes it"

// checkFormat names what people bring in the place of a folder of transformers.
func checkFormat(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return nil // readConfig says so
	}
	var timm struct {
		Architecture string `json:"architecture"`
		Type         string `json:"model_type"`
	}
	_ = readJSON(filepath.Join(path, ConfigFile), &timm) // likewise
	entries, _ := os.ReadDir(path)
	pickle := slices.IndexFunc(entries, func(e os.DirEntry) bool { return isPickle(e.Name()) })
	switch {
	case !info.IsDir() && isPickle(path):
		return fmt.Errorf("%s is a PyTorch pickle, which can run code and is never read; %s", path, takeTransformers)
	case !info.IsDir():
		return fmt.Errorf("%s is a file; %s", path, takeTransformers)
	case timm.Architecture != "" && !strings.HasPrefix(timm.Type, plainType):
		return fmt.Errorf("%s is a model of timm (%.60q); %s", path, timm.Architecture, takeTransformers)
	case disk.Exists(safetensors.Locate(filepath.Join(path, WeightsFile))):
		return nil
	case pickle >= 0:
		return fmt.Errorf("%s holds the PyTorch pickle %s, which can run code and is never read; %s", path, entries[pickle].Name(), takeTransformers)
	case disk.Exists(path, "snapshots"):
		return fmt.Errorf("%s is a repository of the hub's cache: name the folder of a commit in its snapshots", path)
	}
	return nil
}

func isPickle(name string) bool {
	return slices.Contains([]string{".pth", ".pt", ".bin", ".ckpt"}, strings.ToLower(filepath.Ext(name)))
}
