package pretrained

import (
	"fmt"
	"path/filepath"

	"github.com/dploda/dploda/internal/nn/cliptext"
	"github.com/dploda/dploda/internal/system/disk"
)

// TextEncoder is that of a text-to-image base; nil for any other.
func (b *Base) TextEncoder() *cliptext.Encoder {
	if b.Base == nil {
		return nil
	}
	e, _ := b.Text.(*cliptext.Encoder)
	return e
}

// textFolder is the folder that has text_encoder/: the network's own, as dploda saves it, or its pipeline's; "" if none has.
func (l location) textFolder() string {
	for _, folder := range []string{l.network, pipelineOf(l.network)} {
		if folder != "" && disk.Exists(folder, cliptext.ConfigPath) {
			return folder
		}
	}
	return ""
}

// loadTextEncoder gives a text-to-image network its own. The empty prompt is then its row for "no label".
func (b *Base) loadTextEncoder(place location) error {
	if b.Layout().PromptWidth == 0 {
		return nil
	}
	folder := place.textFolder()
	if folder == "" || b.Autoencoder == nil {
		return fmt.Errorf("base %s is a text-to-image network, and its text_encoder/, tokenizer/ or vae/ is missing: name the whole pipeline's folder, or copy all its parts beside the network's", b.Source)
	}
	if shift := b.Autoencoder.Config.Shift; shift != 0 {
		return fmt.Errorf("base %s has an autoencoder whose shift_factor is %g, which Stable Diffusion's pipeline ignores: set it to null in vae/config.json if the network was trained without it", b.Source, shift)
	}
	read := cliptext.Load
	if place.configsOnly {
		read = cliptext.LoadConfig
	}
	e, err := read(folder)
	if err != nil {
		return fmt.Errorf("base %s has a text encoder that cannot be used: %w", b.Source, err)
	}
	if named := b.Traits.TextEncoder; named != "" && named != e.Hash {
		return fmt.Errorf("%s does not have the text encoder and tokenizer that base %s was saved with (sha256 %.12s…): bring those back", folder, b.Source, named)
	}
	if err := b.UseTextEncoder(e); err != nil {
		return fmt.Errorf("base %s: %w", b.Source, err)
	}
	b.Traits.TextEncoder, b.Traits.NoLabelRow = e.Hash, true
	return nil
}

// textFiles is filesOf for the text encoder and the tokenizer.
func textFiles(place location) map[string]string {
	folder := place.textFolder()
	if folder == "" {
		return nil
	}
	files := map[string]string{}
	for _, name := range append([]string{cliptext.ConfigPath, cliptext.WeightsPath}, cliptext.TokenizerFiles...) {
		if name == cliptext.WeightsPath || disk.Exists(folder, name) { // the weights may be a variant
			files[name] = filepath.Join(folder, name)
		}
	}
	return files
}
