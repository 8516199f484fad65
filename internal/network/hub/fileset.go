package hub

import (
	"path"
	"slices"

	"github.com/dploda/dploda/internal/format/safetensors"
)

// FileSet says which files of a repository make a model.
type FileSet struct {
	Kind string // the name of its variable
	// weights are the files of which the model has one. Its config.json lies beside that.
	weights []string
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

// legalFiles have the licence, or name it.
var legalFiles = []string{"LICENSE", "LICENSE.md", "LICENSE.txt", "LICENSE-MODEL", "LICENSE-BASE.txt", "NOTICE", "README.md"}

// The kinds of model that a config may name.
var (
	// Base is a denoising network, alone or in a diffusers pipeline.
	Base = FileSet{
		Kind: "Base", weights: variants(weightsFile, "unet/"+weightsFile),
		decisive: []string{schedulerFile, "scheduler/" + schedulerFile, "unet/" + schedulerFile, "dploda.json", "unet/dploda.json"},
		optional: append([]string{
			"model_index.json", "encoder.safetensors", "public.safetensors", "unet/encoder.safetensors", "unet/public.safetensors",
		}, legalFiles...),
		parts: []string{"vae/", "vqvae/"},
		text:  true,
	}
	// Autoencoder is one of diffusers, in a repository of its own.
	Autoencoder = FileSet{Kind: "Autoencoder", weights: variants(weightsFile), optional: legalFiles}
	// Transformer is a vision transformer of transformers, with the statistics of its pixels.
	Transformer = FileSet{Kind: "Transformer", weights: variants("model.safetensors"), decisive: []string{"preprocessor_config.json"}}
	// Encoder is a ResNet of timm. Its card names its licence.
	Encoder = FileSet{Kind: "Encoder", weights: variants("model.safetensors"), optional: []string{"README.md"}}
)

// variants lists full precision first. Of a single file and an index beside it, diffusers takes the index, and transformers the file.
func variants(plain ...string) []string {
	var full, half []string
	for _, name := range plain {
		names := safetensors.Variants(name)
		if path.Base(name) == weightsFile {
			slices.Reverse(names[:2])
		}
		full, half = append(full, names[:2]...), append(half, names[2:]...)
	}
	return append(full, half...)
}

// required are the groups of which the model has one file each.
func (set FileSet) required(exists func(string) bool) [][]string {
	network := path.Dir(set.weights[max(0, slices.IndexFunc(set.weights, exists))])
	groups := [][]string{set.weights, {path.Join(network, configFile)}}
	for _, part := range set.parts {
		if exists(part + configFile) {
			groups = append(groups, variants(part+weightsFile))
		}
	}
	if set.text && exists(textConfigFile) {
		groups = append(groups, variants("text_encoder/model.safetensors"))
	}
	return groups
}

// wanted are the files to look for: of a group none after the first that exists.
func (set FileSet) wanted(exists func(string) bool) (files []string) {
	for _, part := range set.parts {
		files = append(files, part+configFile)
	}
	if set.text && exists(textConfigFile) {
		files = append(files, textConfigFile)
		for _, name := range tokenizerFiles {
			files = append(files, "tokenizer/"+name)
		}
	}
	for _, group := range set.required(exists) {
		if i := slices.IndexFunc(group, exists); i >= 0 {
			group = group[:i+1]
		}
		files = append(files, group...)
	}
	return slices.Concat(files, set.decisive, set.optional)
}

// missing is a required file that does not exist; "" if none.
func (set FileSet) missing(exists func(string) bool) string {
	for _, group := range set.required(exists) {
		if !slices.ContainsFunc(group, exists) {
			return group[slices.IndexFunc(group, func(name string) bool { return !safetensors.IsIndex(name) })]
		}
	}
	return ""
}
