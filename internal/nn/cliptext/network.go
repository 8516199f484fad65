package cliptext

import (
	"encoding/json"
	"errors"
	"fmt"
	"runtime"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
)

// config is transformers' CLIPTextConfig.
type config struct {
	Type       string  `json:"model_type"`
	Vocabulary int     `json:"vocab_size"`
	Positions  int     `json:"max_position_embeddings"`
	Width      int     `json:"hidden_size"`
	Inner      int     `json:"intermediate_size"`
	Layers     int     `json:"num_hidden_layers"`
	Heads      int     `json:"num_attention_heads"`
	Activation string  `json:"hidden_act"`
	Eps        float32 `json:"layer_norm_eps"`
	Masked     bool    `json:"use_attention_mask"`
	// Text is the text encoder's part, in the config of a whole CLIP.
	Text json.RawMessage `json:"text_config"`
}

const (
	modelType      = "clip_text_model"
	wholeModelType = "clip"
	quickGELU      = "quick_gelu" // Stable Diffusion 1
	exactGELU      = "gelu"       // Stable Diffusion 2
)

func parseConfig(content []byte) (config, error) {
	c := config{Type: modelType, Vocabulary: 49408, Positions: 77, Width: 512, Inner: 2048, Layers: 12, Heads: 8, Activation: quickGELU, Eps: 1e-5}
	if err := json.Unmarshal(content, &c); err != nil {
		return c, fmt.Errorf("it is damaged: %w", err)
	}
	if c.Type == wholeModelType && c.Text != nil {
		return parseConfig(c.Text)
	}
	switch {
	case c.Type != modelType:
		return c, fmt.Errorf("model_type is %.80q; dploda supports CLIP's text encoder, %q", c.Type, modelType)
	case c.Activation != quickGELU && c.Activation != exactGELU:
		return c, fmt.Errorf("hidden_act is %.80q; dploda supports %q and %q", c.Activation, quickGELU, exactGELU)
	case c.Masked:
		return c, errors.New("use_attention_mask is true; dploda supports encoders that see a prompt's padding, as Stable Diffusion's do")
	case min(c.Vocabulary, c.Positions-1, c.Width, c.Inner, c.Layers, c.Heads) < 1 || max(c.Positions, c.Layers) > 1024 || max(c.Width, c.Inner) > 1<<14 || !(c.Eps > 0):
		return c, errors.New("its sizes must be positive, with 2 to 1,024 positions, at most 1,024 layers and at most 16,384 features")
	case c.Width%c.Heads != 0:
		return c, fmt.Errorf("num_attention_heads is %d, which does not divide hidden_size, %d", c.Heads, c.Width)
	}
	return c, nil
}

// The tables whose rows add up to the network's input.
const (
	tokenTable    = "embeddings.token_embedding.weight"
	positionTable = "embeddings.position_embedding.weight"
)

func (c config) embeddings() []device.Param {
	return []device.Param{{Name: tokenTable, Dims: []int{c.Vocabulary, c.Width}}, {Name: positionTable, Dims: []int{c.Positions, c.Width}}}
}

// The list's input and output have a pixel for each token.
const (
	input  = "embeddings"
	output = "last_hidden_state"
)

func (e *Encoder) list() (*device.OpList, error) {
	b, c := device.NewBuilder(), e.config
	b.BorrowWeights()
	linear := func(name string, x device.Value, out int) device.Value {
		return b.Linear(x, b.Param(name+".weight", false, out, b.Shape(x).C), b.Param(name+".bias", false, out))
	}
	norm := func(name string, x device.Value) device.Value {
		return b.ChannelNorm(x, b.Param(name+".weight", false, c.Width), b.Param(name+".bias", false, c.Width), c.Eps)
	}
	x := b.Input(input, device.Shape{C: c.Width, H: 1, W: e.tokenizer.length})
	for i := range c.Layers {
		layer := fmt.Sprintf("encoder.layers.%d.", i)
		h := norm(layer+"layer_norm1", x)
		project := func(name string) device.Value { return linear(layer+"self_attn."+name, h, c.Width) }
		h = b.CausalAttention(project("q_proj"), project("k_proj"), project("v_proj"), c.Heads)
		x = b.Add(x, project("out_proj"))
		h = c.activate(b, linear(layer+"mlp.fc1", norm(layer+"layer_norm2", x), c.Inner))
		x = b.Add(x, linear(layer+"mlp.fc2", h, c.Width))
	}
	b.Output(output, norm("final_layer_norm", x))
	return b.Forward()
}

func (c config) activate(b *device.Builder, x device.Value) device.Value {
	if c.Activation == exactGELU {
		return b.GELU(x)
	}
	const slope = 1.702 // x·sigmoid(slope·x)
	return b.Scale(b.SiLU(b.Scale(x, slope)), 1/slope)
}

// embed adds prompts to those that are embedded.
func (e *Encoder) embed(prompts []string) error {
	dev := cpu.New()
	s, err := e.newStream(dev)
	if err != nil {
		return err
	}
	device.NewThreads(runtime.GOMAXPROCS(0), 1).Lend(s)
	tokens, width := e.Shape()
	pixels := make([]float32, width*tokens)
	for group := range slices.Chunk(prompts, dev.Lanes()) {
		for lane, prompt := range group {
			for t, id := range e.Tokens(prompt) {
				for i := range width {
					pixels[i*tokens+t] = e.weights[tokenTable][id*width+i] + e.weights[positionTable][t*width+i]
				}
			}
			if err := s.SetInput(input, lane, pixels); err != nil {
				return err
			}
		}
		if err := s.Run(); err != nil {
			return err
		}
		for lane, prompt := range group {
			if err := s.Output(output, lane, pixels); err != nil {
				return err
			}
			states := make([]float32, len(pixels))
			for i, v := range pixels {
				states[i%tokens*width+i/tokens] = v
			}
			e.embedded[prompt] = states
		}
	}
	return nil
}

func (e *Encoder) newStream(dev device.Device) (device.Stream, error) {
	list, err := e.list()
	if err != nil {
		return nil, err
	}
	exe, err := dev.Compile(list)
	if err != nil {
		return nil, err
	}
	for _, p := range list.Params() {
		if err := exe.SetParam(p.Name, e.weights[p.Name]); err != nil {
			return nil, err
		}
	}
	return exe.NewStream()
}
