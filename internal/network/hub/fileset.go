package hub

import (
	"slices"

	"github.com/dploda/dploda/internal/format/safetensors"
)

// FileSet says which files of a repository make a model.
type FileSet struct {
	// required are groups of which the model has one file each. The first holds its weights.
	required [][]string
	// decisive are files that a model may lack, but is another model without.
	decisive []string
	optional []string
	// parts are folders that may hold a further network.
	parts []string
	// text says that the model may have a text encoder and a tokenizer.
	text bool
}

const (
	configFile    = "config.json"
	weightsFile   = "diffusion_pytorch_model.safetensors"
	schedulerFile = "scheduler_config.json"

	textConfigFile = "text_encoder/" + configFile
)

var tokenizerFiles = []string{"added_tokens.json", "merges.txt", "special_tokens_map.json", "tokenizer.json", "tokenizer_config.json", "vocab.json"}

// The kinds of model that a config may name.
var (
	// Base is a denoising network, alone or in a diffusers pipeline.
	Base = FileSet{
		required: [][]string{variants(weightsFile, "unet/"+weightsFile), {configFile, "unet/" + configFile}},
		decisive: []string{schedulerFile, "scheduler/" + schedulerFile, "unet/" + schedulerFile, "dploda.json", "unet/dploda.json"},
		optional: []string{
			"model_index.json", "encoder.safetensors", "public.safetensors", "unet/encoder.safetensors", "unet/public.safetensors",
		},
		parts: []string{"vae/", "vqvae/"},
		text:  true,
	}
	// Autoencoder is one of diffusers, in a repository of its own.
	Autoencoder = FileSet{required: [][]string{variants(weightsFile), {configFile}}, optional: []string{"README.md"}}
	// Transformer is a vision transformer of transformers, with the statistics of its pixels.
	Transformer = FileSet{required: [][]string{variants("model.safetensors"), {configFile}}, decisive: []string{"preprocessor_config.json"}}
	// Encoder is a ResNet of timm. Its card names its licence.
	Encoder = FileSet{required: [][]string{variants("model.safetensors"), {configFile}}, optional: []string{"README.md"}}
)

// variants lists the plain files first, and then the other forms of each.
func variants(plain ...string) []string {
	names := slices.Clone(plain)
	for _, name := range plain {
		names = append(names, safetensors.Variants(name)[1:]...)
	}
	return names
}

// wanted are the files to look for: of a group none after the first that exists.
func (set FileSet) wanted(exists func(string) bool) (files []string) {
	groups := slices.Clone(set.required)
	for _, part := range set.parts {
		if groups = append(groups, []string{part + configFile}); exists(part + configFile) {
			groups = append(groups, variants(part+weightsFile))
		}
	}
	if set.text && exists(textConfigFile) {
		groups = append(groups, []string{textConfigFile}, variants("text_encoder/model.safetensors"))
		for _, name := range tokenizerFiles {
			files = append(files, "tokenizer/"+name)
		}
	}
	for _, group := range groups {
		if i := slices.IndexFunc(group, exists); i >= 0 {
			group = group[:i+1]
		}
		files = append(files, group...)
	}
	return slices.Concat(files, set.decisive, set.optional)
}

// missing is a required file that does not exist; "" if none.
func (set FileSet) missing(exists func(string) bool) string {
	for _, group := range set.required {
		if !slices.ContainsFunc(group, exists) {
			return group[0]
		}
	}
	return ""
}
