package sampling

import (
	"path/filepath"

	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/pretrained"
)

// promptsFile has the embedded prompts of a text-to-image pipeline's classes, and last the empty one. So the
// pipeline draws without loading the text encoder.
const promptsFile = "prompts.safetensors"

// savePrompts writes promptsFile if the network takes prompts, and the run's LoRA as Stable Diffusion's own pipelines load it.
func savePrompts(folder string, b *pretrained.Base, run *sharedModel) error {
	rows, err := b.PromptRows(b.Prompts)
	if rows == nil {
		return err
	}
	if run != nil && run.adapter.FitsPEFT() == nil {
		if err := run.adapter.SaveDiffusers(folder); err != nil {
			return err
		}
	}
	tokens, width := b.Text.Shape()
	table := safetensors.Tensor{Name: denoiser.PromptTable, Dims: []int{len(b.Prompts) + 1, tokens, width}, Data: rows}
	return safetensors.Write(filepath.Join(folder, promptsFile), []safetensors.Tensor{table}, nil)
}

// Prompts are those of the run's classes; nil unless its base is a text-to-image one.
func (m *sharedModel) Prompts() []string { return m.adapter.Spec.Prompts }
