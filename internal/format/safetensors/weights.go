package safetensors

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/system/disk"
)

// Variants lists the names under which save_pretrained may have stored NAME.safetensors: as one
// file or as an index of shards, in full precision first.
func Variants(path string) []string {
	names := []string{path, path + ".index.json"}
	for _, precision := range []string{".fp16", ".bf16"} {
		names = append(names,
			strings.TrimSuffix(path, ".safetensors")+precision+".safetensors",
			path+".index"+precision+".json",
			path+precision+".index.json") // older versions of diffusers
	}
	return names
}

// Locate returns the first of path's Variants that exists, or else path.
func Locate(path string) string {
	for _, variant := range Variants(path) {
		if disk.Exists(variant) {
			return variant
		}
	}
	return path
}

// IsIndex reports whether path names an index of shards.
func IsIndex(path string) bool {
	return strings.HasSuffix(path, ".json") && strings.Contains(filepath.Base(path), ".safetensors.")
}

// Shards returns the sorted names of the files that an index lists. They lie beside it.
func Shards(index string) ([]string, error) {
	content, err := disk.ReadRegular(index, maxHeader)
	if err != nil {
		return nil, err
	}
	names, ok := parseIndex(content)
	if !ok {
		return nil, fmt.Errorf("%s is damaged: its weight_map must name safetensors files in the same folder", index)
	}
	return names, nil
}

var shardName = regexp.MustCompile(`^\w[\w.-]*\.safetensors$`)

func parseIndex(content []byte) (shards []string, ok bool) {
	var index struct {
		WeightMap map[string]string `json:"weight_map"`
	}
	err := json.Unmarshal(content, &index)
	shards = slices.Compact(slices.Sorted(maps.Values(index.WeightMap)))
	return shards, err == nil && len(shards) > 0 && !slices.ContainsFunc(shards, func(name string) bool { return !shardName.MatchString(name) })
}

// WeightFiles returns the paths of the files that hold the tensors of path's best variant.
func WeightFiles(path string) ([]string, error) {
	if path = Locate(path); !IsIndex(path) {
		return []string{path}, nil
	}
	files, err := Shards(path)
	for i, name := range files {
		if files[i] = filepath.Join(filepath.Dir(path), name); !disk.Exists(files[i]) {
			return nil, fmt.Errorf("%s lists the shard %s, which is missing: copy the whole folder", path, name)
		}
	}
	return files, err
}

// ReadWeights is ReadSome for all of path's WeightFiles.
func ReadWeights(path string, wanted func(name string) bool) (all []Tensor, metadata map[string]string, err error) {
	files, err := WeightFiles(path)
	if err != nil {
		return nil, nil, err
	}
	seen := map[string]bool{}
	for _, file := range files {
		var tensors []Tensor
		if tensors, metadata, err = ReadSome(file, wanted); err != nil {
			return nil, nil, err
		}
		for _, t := range tensors {
			if seen[t.Name] {
				return nil, nil, fmt.Errorf("%s repeats the tensor %q of another shard", file, t.Name)
			}
			seen[t.Name] = true
		}
		all = append(all, tensors...)
	}
	return all, metadata, nil
}
