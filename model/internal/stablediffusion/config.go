package stablediffusion

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/nn/diffusers"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/internal/blocks"
)

// Config is the part of UNet2DConditionModel's config.json in which Stable Diffusion 1.x, 2.x and smaller networks of
// their kind differ. Lists have an entry for each level, from the finest; only Up begins at the coarsest.
type Config struct {
	Height, Width           int // of a latent
	InChannels, OutChannels int
	Down, Up                []string // the types of blocks
	Channels                []int
	Layers                  []int // residual blocks on the way down
	Heads                   []int // attention_head_dim, whose name diffusers itself calls a mistake
	Depths                  []int // blocks of a transformer
	PromptWidth             int
	LinearProjection        bool
	DownsamplePadding       int
	Groups                  int
	Eps                     float64
	CosinesFirst            bool
	FreqShift               int
	TimeWidth               int // 0: four times the first level's channels
	MiddleLacks             int // the place of mid_block_type in middles

	prompts, tokens int // the shape of the table of embedded prompts, which config.json does not have
}

// The types of blocks.
const (
	plainDown, attendingDown = "DownBlock2D", "CrossAttnDownBlock2D"
	plainUp, attendingUp     = "UpBlock2D", "CrossAttnUpBlock2D"
)

// middles are the values of mid_block_type, by the number of residual blocks that they lack.
var middles = []any{"UNetMidBlock2DCrossAttn", "UNetMidBlock2D", nil}

// maxTransformers bounds the transformer blocks of a network, whose layout alone takes memory. Stable Diffusion has 16.
const maxTransformers = 1024

// fixed are the keys of which dploda supports one value, diffusers' default. Stable Diffusion XL has other ones.
var fixed = map[string]any{
	"center_input_sample": false, "mid_block_scale_factor": 1.0, "act_fn": "silu",
	"only_cross_attention": false, "mid_block_only_cross_attention": nil, "dual_cross_attention": false, "cross_attention_norm": nil,
	"attention_type": "default", "num_attention_heads": nil, "reverse_transformer_layers_per_block": nil,
	"encoder_hid_dim": nil, "encoder_hid_dim_type": nil, "addition_embed_type": nil, "addition_time_embed_dim": nil,
	"class_embed_type": nil, "num_class_embeds": nil, "class_embeddings_concat": false, "projection_class_embeddings_input_dim": nil,
	"resnet_time_scale_shift": "default", "resnet_skip_time_act": false, "resnet_out_scale_factor": 1.0,
	"time_embedding_type": "positional", "time_embedding_act_fn": nil, "timestep_post_act": nil, "time_cond_proj_dim": nil,
	"conv_in_kernel": 3.0, "conv_out_kernel": 3.0,
}

// Parse is a denoiser.Parser. Missing keys take diffusers' defaults.
func Parse(content []byte) (_ denoiser.Config, notes []string, _ error) {
	c := Config{
		InChannels: 4, OutChannels: 4, Channels: []int{320, 640, 1280, 1280}, Layers: []int{2}, Heads: []int{8}, Depths: []int{1},
		Down: []string{attendingDown, attendingDown, attendingDown, plainDown}, Up: []string{plainUp, attendingUp, attendingUp, attendingUp},
		PromptWidth: 1280, DownsamplePadding: 1, Groups: 32, Eps: 1e-5, CosinesFirst: true, prompts: 1, tokens: 77,
	}
	if err := c.keys(&notes).Read(content, Class); err != nil {
		return nil, nil, fmt.Errorf("%w\nOf text-to-image networks dploda takes Stable Diffusion 1.x and 2.x, not Stable Diffusion XL or unCLIP", err)
	}
	if c.Height == 0 {
		return nil, nil, errors.New(`sample_size is missing or null; dploda builds a network for one size, so add it, for example "sample_size": 64`)
	}
	for _, list := range []*[]int{&c.Layers, &c.Heads, &c.Depths} {
		if len(*list) == 1 {
			*list = slices.Repeat(*list, len(c.Channels))
		}
	}
	return c, notes, c.Validate()
}

func (c *Config) keys(notes *[]string) diffusers.Keys {
	const whole, names, flag = "a whole number", "a list of names", "true or false"
	keys := diffusers.Keys{
		"sample_size":                   diffusers.SampleSize(&c.Height, &c.Width),
		"in_channels":                   diffusers.Into(&c.InChannels, whole),
		"out_channels":                  diffusers.Into(&c.OutChannels, whole),
		"down_block_types":              diffusers.Into(&c.Down, names),
		"up_block_types":                diffusers.Into(&c.Up, names),
		"block_out_channels":            diffusers.Into(&c.Channels, "a list of whole numbers"),
		"layers_per_block":              eachLevel(&c.Layers),
		"attention_head_dim":            eachLevel(&c.Heads),
		"transformer_layers_per_block":  eachLevel(&c.Depths),
		"cross_attention_dim":           diffusers.Into(&c.PromptWidth, whole),
		"use_linear_projection":         diffusers.Into(&c.LinearProjection, flag),
		"downsample_padding":            diffusers.Into(&c.DownsamplePadding, whole),
		"norm_num_groups":               diffusers.Into(&c.Groups, whole),
		"norm_eps":                      diffusers.Into(&c.Eps, "a number"),
		"flip_sin_to_cos":               diffusers.Into(&c.CosinesFirst, flag),
		"freq_shift":                    diffusers.Into(&c.FreqShift, whole),
		"time_embedding_dim":            diffusers.OrNull(&c.TimeWidth),
		"mid_block_type":                diffusers.OneOf(&c.MiddleLacks, middles...),
		"dropout":                       diffusers.Dropout(notes),
		"upcast_attention":              diffusers.Fixed(false, true, nil), // concerns float16
		"addition_embed_type_num_heads": diffusers.OrNull(new(int)),        // unused without addition_embed_type
	}
	for key, value := range fixed {
		keys[key] = diffusers.Fixed(value)
	}
	return keys
}

// eachLevel reads one number for all levels, or a list.
func eachLevel(dst *[]int) diffusers.Reader {
	return func(value json.RawMessage) error {
		if n := 0; json.Unmarshal(value, &n) == nil {
			*dst = []int{n}
			return nil
		}
		return diffusers.Into(dst, "a whole number, or a list with one for each level")(value)
	}
}

// MarshalJSON writes the keys that are not fixed, sorted.
func (c Config) MarshalJSON() ([]byte, error) {
	keys := map[string]any{
		"_class_name":                  Class,
		"sample_size":                  diffusers.Sides(c.Height, c.Width),
		"in_channels":                  c.InChannels,
		"out_channels":                 c.OutChannels,
		"down_block_types":             c.Down,
		"up_block_types":               c.Up,
		"block_out_channels":           c.Channels,
		"layers_per_block":             c.Layers,
		"attention_head_dim":           c.Heads,
		"transformer_layers_per_block": c.Depths,
		"cross_attention_dim":          c.PromptWidth,
		"use_linear_projection":        c.LinearProjection,
		"downsample_padding":           c.DownsamplePadding,
		"norm_num_groups":              c.Groups,
		"norm_eps":                     c.Eps,
		"flip_sin_to_cos":              c.CosinesFirst,
		"freq_shift":                   c.FreqShift,
		"time_embedding_dim":           diffusers.Nullable(c.TimeWidth),
	}
	if c.MiddleLacks > 0 {
		keys["mid_block_type"] = middles[c.MiddleLacks]
	}
	return json.Marshal(keys)
}

// Validate implements denoiser.Config.
func (c Config) Validate() error {
	levels := len(c.Channels)
	for _, r := range []struct {
		key         string
		values      []int
		least, most int
	}{
		{"the length of block_out_channels", []int{levels}, 1, blocks.MaxLevels},
		{"sample_size", []int{c.Height, c.Width}, 1, blocks.MaxSide},
		{"in_channels", []int{c.InChannels}, 1, blocks.MaxChannels},
		{"out_channels", []int{c.OutChannels}, 1, blocks.MaxChannels},
		{"block_out_channels", c.Channels, 2, blocks.MaxChannels},
		{"layers_per_block", c.Layers, 1, blocks.MaxLayers},
		{"attention_head_dim", c.Heads, 1, blocks.MaxChannels},
		{"transformer_layers_per_block", c.Depths, 1, blocks.MaxLayers},
		{"cross_attention_dim", []int{c.PromptWidth}, 1, blocks.MaxChannels},
		{"downsample_padding", []int{c.DownsamplePadding}, 0, 1},
		{"norm_num_groups", []int{c.Groups}, 1, blocks.MaxChannels},
		{"time_embedding_dim", []int{c.TimeWidth}, 0, 4 * blocks.MaxChannels},
	} {
		for _, v := range r.values {
			if v < r.least || v > r.most {
				return fmt.Errorf("%s is %d; dploda supports %d to %d", r.key, v, r.least, r.most)
			}
		}
	}
	switch factor := c.Layout().SideMultiple; {
	case slices.ContainsFunc([]int{len(c.Down), len(c.Up), len(c.Layers), len(c.Heads), len(c.Depths)}, func(n int) bool { return n != levels }):
		return fmt.Errorf("block_out_channels has %d levels, and every other list of the config must have as many entries", levels)
	case !(c.Eps > 0 && c.Eps < 1):
		return fmt.Errorf("norm_eps is %g; it must lie between 0 and 1", c.Eps)
	case c.FreqShift < 0 || c.FreqShift >= c.Channels[0]/2:
		return fmt.Errorf("freq_shift is %d; it must lie from 0 to %d", c.FreqShift, c.Channels[0]/2-1)
	case c.Height%factor != 0 || c.Width%factor != 0:
		return fmt.Errorf("sample_size is %dx%d, which this U-Net cannot halve %d times; both sides must be multiples of %d", c.Height, c.Width, levels-1, factor)
	}
	return c.checkLevels()
}

func (c Config) checkLevels() error {
	transformers := 0
	for i, n := range c.Channels {
		last := len(c.Channels) - 1
		switch down, up := c.Down[i], c.Up[last-i]; {
		case down != plainDown && down != attendingDown:
			return fmt.Errorf("down_block_types holds %.80q; dploda supports %q and %q", down, plainDown, attendingDown)
		case up != plainUp && up != attendingUp:
			return fmt.Errorf("up_block_types holds %.80q; dploda supports %q and %q", up, plainUp, attendingUp)
		case n%c.Groups != 0:
			return fmt.Errorf("norm_num_groups is %d, which does not divide the %d channels of a level in block_out_channels", c.Groups, n)
		case n%c.Heads[i] != 0 && (down == attendingDown || up == attendingUp || i == last && c.MiddleLacks == 0):
			return fmt.Errorf("attention_head_dim is %d, which does not divide the %d channels of a level with attention", c.Heads[i], n)
		case down == attendingDown || up == attendingUp:
			transformers += (2*c.Layers[i] + 1) * c.Depths[i]
		}
	}
	if transformers > maxTransformers {
		return fmt.Errorf("layers_per_block and transformer_layers_per_block make %d transformer blocks; dploda supports %d", transformers, maxTransformers)
	}
	return nil
}
