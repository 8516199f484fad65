package pretrained

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/nn/diffusers"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/model/denoiser"
)

// PipelineIndex names the parts of a diffusers pipeline, which lie in its folder.
const PipelineIndex = "model_index.json"

// Parts of a pipeline that have folders of their own.
const (
	pipelineNetwork   = "unet"
	pipelineScheduler = "scheduler"
)

// coders are the names under which pipelines keep what turns images into latents.
var coders = []string{AutoencoderFolder, "vqvae"}

// location is where a base that is no shipped one has its files.
type location struct {
	network   string // the folder of config.json
	scheduler string // scheduler_config.json, or ""
	coder     string // the autoencoder's folder, or ""
	stated    bool   // a scheduler was found, even if it only repeats the defaults
	inferred  bool   // only its nearness says that the scheduler is the network's
	traits    bool   // there is a dploda.json

	configsOnly bool // no weights are to be read
}

// locate finds the network, the scheduler and the autoencoder of a UNet2DModel folder, of one
// inside a diffusers pipeline, or of the pipeline's folder. What surrounds the
// network decides what it is, whichever of the folders is named; only dploda.json
// says more of it.
func locate(source string) (location, error) {
	l := location{network: source}
	// Some pipelines have a config.json at their root, by which the hub counts their downloads.
	switch own := disk.Exists(source, denoiser.ConfigFile); {
	case !(own && hasWeights(source)) && disk.Exists(source, pipelineNetwork, denoiser.ConfigFile):
		l.network = filepath.Join(source, pipelineNetwork)
	case !own:
		return location{}, refuseOther(source)
	case !hasWeights(source):
		if err := refuseOtherPipeline(source); err != nil && disk.Exists(source, "transformer") {
			return location{}, err
		}
	}
	l.coder = partOf(l.network, coders)
	if l.traits = disk.Exists(l.network, traitsFile); l.traits {
		return l, nil
	}
	pipeline := pipelineOf(l.network)
	if pipeline != "" {
		coder, err := coderOf(pipeline)
		if err != nil {
			return location{}, err
		}
		l.coder = cmp.Or(coder, l.coder)
	}
	var err error
	if l.scheduler, err = findScheduler(l.network, pipeline); err != nil {
		return location{}, err
	}
	l.stated = l.scheduler != ""
	l.inferred = l.stated && pipeline == "" && !l.inUsualPlace()
	if l.stated && !l.inUsualPlace() && saysDefaults(l.scheduler) {
		l.scheduler = ""
	}
	return l, nil
}

func hasWeights(network string) bool {
	return disk.Exists(safetensors.Locate(diffusers.WeightsPath(network)))
}

// refuseOther says what a source is that has no network in the form of diffusers.
func refuseOther(source string) error {
	if err := refuseOtherPipeline(source); err != nil {
		return err
	}
	files := []string{source}
	if entries, err := os.ReadDir(source); err == nil {
		files = nil
		for _, e := range entries {
			files = append(files, filepath.Join(source, e.Name()))
		}
	}
	for _, file := range files {
		switch name := strings.ToLower(filepath.Base(file)); {
		case !disk.Exists(file) || !slices.Contains([]string{".safetensors", ".ckpt"}, filepath.Ext(name)):
		case strings.HasPrefix(name, "diffusion_pytorch_model") || strings.HasPrefix(name, "model."):
			if file == source {
				return fmt.Errorf("base %s is one file of a network: name the folder that has it and its %s", source, denoiser.ConfigFile)
			}
		case strings.Contains(name, "lora") || strings.HasPrefix(name, "adapter"):
			return fmt.Errorf("base %s holds a LoRA without its network: load it into that one's pipeline; then %s", source, diffusers.FuseLoRA)
		default:
			return fmt.Errorf("base %s: %s is %s", source, filepath.Base(file), diffusers.SingleFile)
		}
	}
	_, err := os.Stat(filepath.Join(source, denoiser.ConfigFile))
	return fmt.Errorf("base %s: %w; a base is a UNet2DModel folder with config.json and %s, a diffusers pipeline's folder with such a unet/, or one of %s",
		source, err, denoiser.WeightsFile, strings.Join(Builtin(), ", "))
}

// inUsualPlace reports whether the scheduler lies beside the network or in its pipeline's scheduler/.
// One that lies elsewhere and only repeats the defaults is left out of the traits, since stored runs
// know their base by a digest of these.
func (l location) inUsualPlace() bool {
	above := filepath.Join(l.network, "..")
	return l.scheduler == filepath.Join(l.network, SchedulerFile) ||
		disk.Exists(above, PipelineIndex) && l.scheduler == filepath.Join(above, pipelineScheduler, SchedulerFile)
}

// IsFolder says whether a folder has the files of a base, or of a pipeline around one.
func IsFolder(folder string) bool {
	return disk.Exists(folder, denoiser.ConfigFile) ||
		disk.Exists(folder, PipelineIndex) && disk.Exists(folder, pipelineNetwork, denoiser.ConfigFile)
}

// pipelineOf is the nearest pipeline's folder around a network's, or "". diffusers'
// training scripts keep networks one level deeper, in checkpoint-N/unet.
func pipelineOf(network string) string {
	above := []string{filepath.Join(network, ".."), disk.Join(network, "..")} // of a link, and of what it leads to
	folders := append([]string{network}, above...)
	for _, folder := range above {
		if strings.HasPrefix(baseName(folder), "checkpoint-") {
			folders = append(folders, disk.Join(folder, ".."))
		}
	}
	named := strings.HasPrefix(baseName(network), pipelineNetwork) // unet_ema, too
	for _, folder := range folders {
		if disk.Exists(folder, PipelineIndex) || named && hasParts(folder) {
			return folder
		}
	}
	return ""
}

// baseName is the name of a folder that may be given as "." or "..".
func baseName(folder string) string {
	if there, err := filepath.Abs(folder); err == nil {
		folder = there
	}
	return filepath.Base(folder)
}

// hasParts knows a pipeline that was copied without its index.
func hasParts(folder string) bool {
	return disk.Exists(folder, pipelineScheduler, SchedulerFile) || partOf(folder, coders) != ""
}

// partOf is the first of a folder's sub-folders of these names that holds a network, or "".
func partOf(folder string, names []string) string {
	for _, name := range names {
		if disk.Exists(folder, name, denoiser.ConfigFile) {
			return filepath.Join(folder, name)
		}
	}
	return ""
}

// coderOf is the folder of a pipeline's autoencoder, or "" if its network sees images.
func coderOf(folder string) (string, error) {
	path := filepath.Join(folder, PipelineIndex)
	if !disk.Exists(path) {
		return partOf(folder, coders), nil
	}
	content, err := disk.ReadRegular(path, maxSchedulerBytes)
	if err != nil {
		return "", err
	}
	var parts map[string]json.RawMessage
	if json.Unmarshal(content, &parts) != nil {
		return "", fmt.Errorf("%s is damaged: it is not a JSON object", path)
	}
	for _, name := range slices.Sorted(maps.Keys(parts)) {
		if !slices.Contains(coders, name) && !isCoder(parts[name]) {
			continue
		}
		if !filepath.IsLocal(name) || !disk.Exists(folder, name, denoiser.ConfigFile) {
			return "", fmt.Errorf("%s names a %q, on whose latents the network works, and its folder is missing: copy the whole pipeline", path, name)
		}
		return filepath.Join(folder, name), nil
	}
	return partOf(folder, coders), nil
}

// isCoder says whether a part of a pipeline, as ["diffusers", "VQModel"], is of one of
// diffusers' classes of coders, whatever the pipeline calls it.
func isCoder(part json.RawMessage) bool {
	var class []string
	return json.Unmarshal(part, &class) == nil && len(class) == 2 &&
		(strings.Contains(class[1], "Autoencoder") || strings.HasPrefix(class[1], "VQ"))
}
