package pretrained

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/nn/diffusers"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/model/denoiser"
)

// consistencySchedulers are for networks that jump to the image in a few steps. Such a network no longer predicts
// the noise, though its scheduler states the β of the network that it was made from.
var consistencySchedulers = []string{"LCMScheduler", "TCDScheduler"}

// doubt says why the base as it was read may not be the one that diffusers would compute; nil if it is.
func (b *Base) doubt(place location) error {
	for _, check := range []func(location) error{staleWeights, ownParts, twoNetworks, b.unknownNoise, textAdapter} {
		if err := check(place); err != nil {
			return fmt.Errorf("base %s: %w", b.Source, err)
		}
	}
	return nil
}

// staleWeights finds what save_pretrained leaves when it writes shards over a single file.
func staleWeights(place location) error {
	for _, folder := range []string{place.network, place.coder} {
		usual := filepath.Join(folder, denoiser.WeightsFile)
		names, read := safetensors.Variants(usual), safetensors.Locate(usual)
		if folder == "" || safetensors.IsIndex(read) {
			continue
		}
		for _, index := range names[slices.Index(names, read)+1:] {
			if !safetensors.IsIndex(index) {
				break // another precision
			}
			if disk.Exists(index) {
				return fmt.Errorf("%s lies beside the shards of %s, which diffusers would load instead: delete the single file or the index, whichever is older", read, filepath.Base(index))
			}
		}
	}
	return nil
}

// ownParts finds what a training script has saved with a checkpoint's network, and the pipeline around it has in another state.
func ownParts(place location) error {
	checkpoint, pipeline := disk.Join(place.network, ".."), pipelineOf(place.network)
	if place.traits || !strings.HasPrefix(baseName(checkpoint), "checkpoint-") {
		return nil
	}
	remedy := fmt.Sprintf("copy the parts that %s lacks into it, from the pipeline around it", checkpoint)
	if baseName(pipeline) == baseName(checkpoint) { // it has a vae/ or a scheduler/, so nothing of the outer pipeline is read
		outer := disk.Join(checkpoint, "..")
		if place.coder == "" && partOf(outer, coders) != "" || !place.stated && len(schedulersIn(outer)) > 0 {
			return fmt.Errorf("it has only some parts of its pipeline: %s", remedy)
		}
		return nil
	}
	for _, part := range []string{"text_encoder", "tokenizer"} {
		if disk.Exists(checkpoint, part) {
			return fmt.Errorf("its network was trained with %s, and the pipeline around it has another: %s", filepath.Join(checkpoint, part), remedy)
		}
	}
	return nil
}

// twoNetworks finds a pipeline that has one network in unet/, which diffusers takes, and another at its root.
func twoNetworks(place location) error {
	inner := filepath.Join(place.network, pipelineNetwork)
	if place.traits || place.configsOnly || !disk.Exists(place.network, PipelineIndex) || !hasWeights(inner) {
		return nil
	}
	var digests []string
	for _, folder := range []string{place.network, inner} {
		network, err := denoiser.Load(folder, ParseConfig)
		if err != nil {
			return err
		}
		hash, err := network.Hash()
		if err != nil {
			return err
		}
		digests = append(digests, hash)
	}
	if digests[0] != digests[1] {
		return fmt.Errorf("it has one network at its root and another in %s, which diffusers would load: name that folder, or delete it", inner)
	}
	return nil
}

func (b *Base) unknownNoise(place location) error {
	if b.Assumed && (b.Text != nil || namesScheduler(pipelineOf(place.network))) {
		return fmt.Errorf("its pipeline's %s is missing, so nothing says what noise the network was trained on: copy the whole pipeline",
			filepath.Join(pipelineScheduler, SchedulerFile))
	}
	if place.scheduler == "" {
		return nil
	}
	content, err := disk.ReadRegular(place.scheduler, maxSchedulerBytes)
	if class := diffusers.ClassOf(quoteNonFinite(content)); slices.Contains(consistencySchedulers, class) {
		return fmt.Errorf("%s is of class %s, which is for consistency models; take the network that this one was made from", place.scheduler, class)
	}
	return err
}

// textAdapter finds a LoRA that transformers would load with the text encoder.
func textAdapter(place location) error {
	if folder := place.textFolder(); folder != "" && disk.Exists(folder, "text_encoder", "adapter_config.json") {
		return fmt.Errorf("its text_encoder/ has a LoRA of PEFT beside the weights: %s", diffusers.FuseLoRA)
	}
	return nil
}
