package pretrained

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/dploda/dploda/internal/format/bases"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/system/disk"
)

// OpenTransformer is Open for the folder of the guide's encoder, which travels as a base does. It is
// nil for no folder, and for an encoder that a cluster has by its name.
func OpenTransformer(folder string) (*bases.Source, error) {
	if folder == "" || strings.HasPrefix(folder, bases.Prefix) {
		return nil, nil
	}
	if _, err := vit.Load(folder); err != nil {
		return nil, err
	}
	weights := safetensors.Locate(filepath.Join(folder, vit.WeightsFile))
	if safetensors.IsIndex(weights) { // merged, they would have another hash than here
		return nil, fmt.Errorf("the weights in %s are in shards, and a cluster takes an encoder as one %s: save it with a larger max_shard_size", folder, vit.WeightsFile)
	}
	files := map[string]string{vit.WeightsFile: cachedBlob(folder, weights)}
	for _, name := range []string{vit.ConfigFile, vit.PreprocessorFile} {
		if disk.Exists(folder, name) {
			files[name] = cachedBlob(folder, filepath.Join(folder, name))
		}
	}
	return bases.Open(folder, files)
}
