// Package cliptext is CLIP's text encoder (Radford et al. 2021, arXiv 2103.00020) with its tokenizer, as a pipeline of
// Stable Diffusion keeps them: transformers' CLIPTextModel in text_encoder/ and CLIPTokenizer in tokenizer/.
package cliptext

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/nn/diffusers"
	"github.com/dploda/dploda/internal/system/disk"
)

// The encoder's files, from the pipeline's folder on.
const (
	ConfigPath  = "text_encoder/config.json"
	WeightsPath = "text_encoder/model.safetensors"
)

// TokenizerFiles are those of which a tokenizer has some. They differ between the releases of transformers.
var TokenizerFiles = []string{addedFile, mergesFile, specialFile, wholeFile, settingsFile, vocabularyFile}

// maxText bounds every file but the weights; CLIP's tokenizer.json has 4 MB.
const maxText = 8 << 20

// Encoder turns prompts into what a U-Net attends to. It may be shared by goroutines.
type Encoder struct {
	Hash string // SHA-256 of all that decides an embedding

	config    config
	tokenizer *tokenizer
	texts     map[string][]byte // the files but for the weights
	tensors   []safetensors.Tensor
	weights   map[string][]float32

	mu       sync.Mutex
	embedded map[string][]float32 // by prompt
}

// Load reads the encoder and the tokenizer of a pipeline's folder.
func Load(folder string) (*Encoder, error) {
	e, err := LoadConfig(folder)
	if err != nil {
		return nil, err
	}
	if err := e.loadWeights(filepath.Join(folder, WeightsPath)); err != nil {
		return nil, err
	}
	var texts []byte
	for _, name := range slices.Sorted(maps.Keys(e.texts)) {
		texts = fmt.Appendf(texts, "%s %x\n", name, sha256.Sum256(e.texts[name]))
	}
	e.Hash, err = diffusers.Hash(texts, e.tensors)
	return e, err
}

// LoadConfig is Load without the weights.
func LoadConfig(folder string) (*Encoder, error) {
	e := &Encoder{texts: map[string][]byte{}, embedded: map[string][]float32{}}
	for _, name := range append([]string{ConfigPath}, TokenizerFiles...) {
		content, err := disk.ReadRegular(filepath.Join(folder, name), maxText)
		if err == nil {
			e.texts[name] = content
		} else if name == ConfigPath || !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	var err error
	if e.config, err = parseConfig(e.texts[ConfigPath]); err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Join(folder, ConfigPath), err)
	}
	if e.tokenizer, err = newTokenizer(e.texts, e.config); err != nil {
		return nil, fmt.Errorf("%s: %w", folder, err)
	}
	return e, nil
}

var (
	layerNumber = regexp.MustCompile(`\bencoder\.layers\.(\d+)\.`)
	otherPart   = regexp.MustCompile(`\b(vision_model|visual_projection|text_projection|logit_scale|logit_bias)\b`)
)

// uses leaves out the tensors that CLIPTextModel ignores: the other parts of CLIP, such as its projections and its image
// encoder, the numbers 0 to 76 that earlier releases of transformers saved, and the last layers where the config has
// fewer ("clip skip").
func (c config) uses(name string) bool {
	if otherPart.MatchString(name) {
		return false
	}
	if m := layerNumber.FindStringSubmatch(name); m != nil {
		layer, _ := strconv.Atoi(m[1]) // too large a number gives the largest
		return layer < c.Layers
	}
	return !strings.HasSuffix(name, "position_ids")
}

func (e *Encoder) loadWeights(path string) (err error) {
	e.tensors, _, err = safetensors.ReadWeights(path, e.config.uses)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w; dploda reads safetensors only, so save a .bin checkpoint again with safe_serialization=True", err)
	} else if err != nil {
		return err
	}
	list, err := e.list()
	if err != nil {
		return err
	}
	if e.weights, err = diffusers.Match(append(e.config.embeddings(), list.Params()...), e.tensors); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

// Save writes the encoder and the tokenizer into a pipeline's folder.
func (e *Encoder) Save(folder string) error {
	for name, content := range e.texts {
		path := filepath.Join(folder, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := disk.Write(path, content); err != nil {
			return err
		}
	}
	return safetensors.Write(filepath.Join(folder, WeightsPath), e.tensors, map[string]string{"format": "pt"})
}

// Shape is that of an embedding: every prompt is padded or cut to so many tokens.
func (e *Encoder) Shape() (tokens, width int) { return e.tokenizer.length, e.config.Width }

// Parameters is the number of weights.
func (e *Encoder) Parameters() (n int) {
	for _, t := range e.tensors {
		n += len(t.Data)
	}
	return n
}

// Tokens returns the ids that the encoder sees of a prompt.
func (e *Encoder) Tokens(prompt string) []int { return e.tokenizer.encode(prompt) }

// Excess is the number of tokens at a prompt's end that the encoder does not see.
func (e *Encoder) Excess(prompt string) int {
	return max(0, len(e.tokenizer.split(prompt))+2-e.tokenizer.length)
}

// Embed returns the last hidden state of each prompt, as [prompt][token][width]. Each is computed once, and always
// on the processor in float32, so that all machines of a run have the same bits.
func (e *Encoder) Embed(prompts []string) ([]float32, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	missing := slices.DeleteFunc(slices.Clone(prompts), func(p string) bool { return e.embedded[p] != nil })
	if len(missing) > 0 {
		if err := e.embed(missing); err != nil {
			return nil, err
		}
	}
	var all []float32
	for _, p := range prompts {
		all = append(all, e.embedded[p]...)
	}
	return all, nil
}
