package pretrained

import (
	"maps"
	"path/filepath"
	"strings"

	"github.com/dploda/dploda/internal/format/bases"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/nn/cliptext"
	"github.com/dploda/dploda/internal/nn/diffusers"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/model/denoiser"
)

// filesOf are the files of which a base consists that is a folder: where they
// lie, by the names that they have in the plainest folder with the same base. A
// builtin base has none.
func filesOf(source string) (map[string]string, error) {
	if IsBuiltin(source) {
		return nil, nil
	}
	place, err := locate(source)
	if err != nil {
		return nil, err
	}
	files := map[string]string{
		denoiser.ConfigFile:  filepath.Join(place.network, denoiser.ConfigFile),
		denoiser.WeightsFile: diffusers.WeightsPath(place.network),
	}
	switch traits := filepath.Join(place.network, traitsFile); {
	case disk.Exists(traits):
		files[traitsFile] = traits
	case place.scheduler != "":
		files[SchedulerFile] = place.scheduler
	}
	if place.coder != "" {
		files[AutoencoderFolder+"/"+denoiser.ConfigFile] = filepath.Join(place.coder, denoiser.ConfigFile)
		files[AutoencoderFolder+"/"+denoiser.WeightsFile] = diffusers.WeightsPath(place.coder)
	}
	maps.Copy(files, textFiles(place))
	for _, name := range []string{EncoderFile, ImagesFile} {
		if disk.Exists(place.network, name) {
			files[name] = filepath.Join(place.network, name)
		}
	}
	return files, nil
}

// Open hashes the base that a config names as a folder of this machine, and
// reads it as a run would: what is no base is not uploaded. It is nil for a base that
// a cluster has by its name.
func Open(source, config string) (*bases.Source, error) {
	if strings.HasPrefix(source, bases.Prefix) {
		return nil, nil
	}
	folder := disk.Find(source, filepath.Dir(config))
	files, err := filesOf(folder)
	if err != nil || files == nil {
		return nil, err
	}
	merged := map[string][]byte{}
	for name, path := range files {
		if filepath.Base(name) == denoiser.WeightsFile || name == cliptext.WeightsPath {
			path = safetensors.Locate(path)
		}
		if safetensors.IsIndex(path) {
			if merged[name], err = mergeShards(files[name]); err != nil {
				return nil, err
			}
		}
		files[name] = cachedBlob(folder, path)
	}
	b, unloaded := Load(folder)
	if unloaded == nil && len(b.Licence) > 0 { // it may have no file of its own, so any path will do
		files[bases.LicenceFile], merged[bases.LicenceFile] = files[denoiser.ConfigFile], b.Licence
	}
	base, err := bases.OpenWith(folder, files, merged)
	if err != nil {
		return nil, err
	}
	return base, unloaded
}

// mergeShards returns sharded weights as the single file that a cluster stores.
func mergeShards(path string) ([]byte, error) {
	tensors, metadata, err := safetensors.ReadWeights(path, nil)
	if err != nil {
		return nil, err
	}
	return safetensors.Encode(tensors, metadata)
}

// cachedBlob is the file that path links to, if folder is a snapshot in the hub's cache and that
// file a blob of the same repository or of the cache's shared store; else path. No other link is
// followed into a cluster.
func cachedBlob(folder, path string) string {
	snapshot, err1 := filepath.EvalSymlinks(folder)
	blob, err2 := filepath.EvalSymlinks(path)
	if err1 != nil || err2 != nil || filepath.Base(filepath.Dir(snapshot)) != "snapshots" {
		return path
	}
	repo, name := filepath.Join(snapshot, "..", ".."), filepath.Base(blob)
	if blob == filepath.Join(repo, "blobs", name) || len(name) == 64 && blob == filepath.Join(repo, "..", "blobs", name[:2], name) {
		return blob
	}
	return path
}
