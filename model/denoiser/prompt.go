package denoiser

import (
	"cmp"
	"errors"
	"fmt"
	"sync"

	"github.com/dploda/dploda/internal/device"
)

// A text-to-image network has a table of embedded prompts where others have a class embedding: a row for each
// class, and the empty prompt as the last, for "no label". The table is frozen, and in no file of the base.

// PromptTable is its name in an op list.
const PromptTable = "prompt_embeds"

// Prompted is the Config of such a network.
type Prompted interface {
	// WithTokens is the same network for prompts of that many tokens.
	WithTokens(tokens int) Config
}

// TextEncoder embeds prompts.
type TextEncoder interface {
	Shape() (tokens, width int)
	// Embed returns [prompt][token][width].
	Embed(prompts []string) ([]float32, error)
}

// Prompt is the example's row of the table, with a pixel for each token. The table has the options' rows, or else so many.
func (g *Graph) Prompt(rows, tokens, width int) device.Value {
	rows = cmp.Or(g.Options.ClassRows, rows)
	return g.B.Sequence(g.B.Param(PromptTable, false, rows, tokens, width), g.Class(rows))
}

// UseTextEncoder gives a text-to-image network its own. From then on its weights must not change: devices borrow them.
func (b *Base) UseTextEncoder(e TextEncoder) error {
	tokens, width := e.Shape()
	c, ok := b.Config.(Prompted)
	if want := b.Layout().PromptWidth; !ok || width != want {
		return fmt.Errorf("its network attends to tokens of %d features, and those of its text encoder have %d: they do not belong together", want, width)
	}
	b.Config, b.Text, b.hash = c.WithTokens(tokens), e, sync.OnceValues(b.digest)
	return nil
}

// PromptRows returns the table for the prompts of some classes; nil if the network takes no prompts.
func (b *Base) PromptRows(prompts []string) ([]float32, error) {
	switch {
	case b.Layout().PromptWidth == 0:
		return nil, nil
	case b.Text == nil:
		return nil, errors.New("denoiser: a text-to-image network needs its text encoder")
	}
	return b.Text.Embed(append(prompts[:len(prompts):len(prompts)], ""))
}

// SetPrompted is SetParams for a list whose classes have these prompts. Earlier lookups come before the base's weights.
func (b *Base) SetPrompted(exe device.Executable, list *device.OpList, prompts []string, lookups ...func(name string) []float32) error {
	rows, err := b.PromptRows(prompts)
	if err != nil {
		return err
	}
	return SetParams(exe, list, append(lookups, b.Tensor, func(name string) []float32 {
		if name != PromptTable {
			return nil
		}
		return rows
	})...)
}
