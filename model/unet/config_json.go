package unet

import (
	"encoding/json"
	"errors"

	"github.com/dploda/dploda/internal/nn/diffusers"
)

// ParseConfig reads a diffusers config.json. Missing keys take diffusers'
// defaults, and the error names all keys that are wrong or unknown. The notes tell
// the caller what was accepted without effect.
func ParseConfig(content []byte) (c Config, notes []string, err error) {
	c = Defaults()
	if err := c.keys(&notes).Read(content, Class); err != nil {
		return Config{}, nil, err
	}
	if c.SampleHeight == 0 {
		return Config{}, nil, errors.New(`sample_size is missing or null; dploda builds a network for one size, so add it, for example "sample_size": 32`)
	}
	return c, notes, c.Validate()
}

// keys maps each key to a reader into c.
func (c *Config) keys(notes *[]string) diffusers.Keys {
	return diffusers.Keys{
		"sample_size":          diffusers.SampleSize(&c.SampleHeight, &c.SampleWidth),
		"in_channels":          diffusers.Into(&c.InChannels, "a whole number"),
		"out_channels":         diffusers.Into(&c.OutChannels, "a whole number"),
		"down_block_types":     diffusers.Into(&c.DownBlockTypes, "a list of names"),
		"up_block_types":       diffusers.Into(&c.UpBlockTypes, "a list of names"),
		"block_out_channels":   diffusers.Into(&c.BlockOutChannels, "a list of whole numbers"),
		"layers_per_block":     diffusers.Into(&c.LayersPerBlock, "a whole number"),
		"downsample_padding":   diffusers.Into(&c.DownsamplePadding, "a whole number"),
		"attention_head_dim":   diffusers.OrNull(&c.AttentionHeadDim),
		"add_attention":        diffusers.Into(&c.AddAttention, "true or false"),
		"norm_num_groups":      diffusers.Into(&c.NormNumGroups, "a whole number"),
		"attn_norm_num_groups": diffusers.OrNull(&c.AttnNormNumGroups),
		"norm_eps":             diffusers.Into(&c.NormEps, "a number"),
		"flip_sin_to_cos":      diffusers.Into(&c.FlipSinToCos, "true or false"),
		"freq_shift":           diffusers.Into(&c.FreqShift, "a whole number"),
		"time_embedding_dim":   diffusers.OrNull(&c.TimeEmbeddingDim),
		"num_class_embeds":     diffusers.OrNull(&c.NumClassEmbeds),
		"num_train_timesteps":  diffusers.OrNull(&c.NumTrainTimesteps),
		"dropout":              diffusers.Dropout(notes),

		"downsample_type":         diffusers.Switch(&c.ResnetDownsample, "conv", "resnet"),
		"upsample_type":           diffusers.Switch(&c.ResnetUpsample, "conv", "resnet"),
		"resnet_time_scale_shift": diffusers.Switch(&c.ScaleShift, "default", "scale_shift"),
		"mid_block_type":          diffusers.Switch(&c.NoMiddleBlock, "UNetMidBlock2D", nil),

		"center_input_sample":    diffusers.Fixed(false),
		"time_embedding_type":    diffusers.Fixed("positional"),
		"mid_block_scale_factor": diffusers.Fixed(1.0),
		"act_fn":                 diffusers.Fixed("silu", "swish"), // two names of one function
		"class_embed_type":       diffusers.Fixed(nil),
	}
}

// MarshalJSON writes every key that diffusers' UNet2DModel has, sorted, so
// that diffusers' from_pretrained reads it and equal configs give equal bytes.
func (c Config) MarshalJSON() ([]byte, error) {
	return json.Marshal(map[string]any{
		"_class_name":             Class,
		"sample_size":             diffusers.Sides(c.SampleHeight, c.SampleWidth),
		"in_channels":             c.InChannels,
		"out_channels":            c.OutChannels,
		"center_input_sample":     false,
		"time_embedding_type":     "positional",
		"time_embedding_dim":      diffusers.Nullable(c.TimeEmbeddingDim),
		"freq_shift":              c.FreqShift,
		"flip_sin_to_cos":         c.FlipSinToCos,
		"down_block_types":        c.DownBlockTypes,
		"mid_block_type":          either(c.NoMiddleBlock, "UNetMidBlock2D", nil),
		"up_block_types":          c.UpBlockTypes,
		"block_out_channels":      c.BlockOutChannels,
		"layers_per_block":        c.LayersPerBlock,
		"mid_block_scale_factor":  1,
		"downsample_padding":      c.DownsamplePadding,
		"downsample_type":         either(c.ResnetDownsample, "conv", "resnet"),
		"upsample_type":           either(c.ResnetUpsample, "conv", "resnet"),
		"dropout":                 0,
		"act_fn":                  "silu",
		"attention_head_dim":      diffusers.Nullable(c.AttentionHeadDim),
		"norm_num_groups":         c.NormNumGroups,
		"attn_norm_num_groups":    diffusers.Nullable(c.AttnNormNumGroups),
		"norm_eps":                c.NormEps,
		"resnet_time_scale_shift": either(c.ScaleShift, "default", "scale_shift"),
		"add_attention":           c.AddAttention,
		"class_embed_type":        nil,
		"num_class_embeds":        diffusers.Nullable(c.NumClassEmbeds),
		"num_train_timesteps":     diffusers.Nullable(c.NumTrainTimesteps),
	})
}

// either is the inverse of diffusers.Switch.
func either(set bool, off, on any) any {
	if set {
		return on
	}
	return off
}
