package monai

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/nn/diffusers"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/internal/blocks"
)

// Class is the network's name in MONAI.
const Class = "DiffusionModelUNet"

// Config is the arguments of DiffusionModelUNet, and two things that the network does not know of itself: the
// size of its samples, and their range.
type Config struct {
	height, width int
	unitRange     bool

	in, out            int
	channels, layers   []int // of each level, from the finest, as the next two
	attends            []bool
	headChannels       []int
	groups             int
	eps                float64
	residualResampling bool
	classes            int
	includeFC          bool
	combined           bool
}

// Parse is a denoiser.Parser. Missing keys that MONAI has a default for take it, but the lists must be there.
func Parse(content []byte) (denoiser.Config, []string, error) {
	c := Config{groups: 32, eps: 1e-6, includeFC: true}
	const number, numbers, flag = "a whole number", "a list of whole numbers, one for each level", "true or false"
	err := diffusers.Keys{
		"sample_size":         diffusers.SampleSize(&c.height, &c.width),
		"unit_range":          diffusers.Into(&c.unitRange, flag),
		"spatial_dims":        diffusers.Fixed(2.0),
		"in_channels":         diffusers.Into(&c.in, number),
		"out_channels":        diffusers.Into(&c.out, number),
		"channels":            diffusers.Into(&c.channels, numbers),
		"num_res_blocks":      diffusers.Into(&c.layers, numbers),
		"attention_levels":    diffusers.Into(&c.attends, "a list of true and false"),
		"num_head_channels":   diffusers.Into(&c.headChannels, numbers),
		"norm_num_groups":     diffusers.Into(&c.groups, number),
		"norm_eps":            diffusers.Into(&c.eps, "a number"),
		"resblock_updown":     diffusers.Into(&c.residualResampling, flag),
		"with_conditioning":   diffusers.Fixed(false),
		"num_class_embeds":    diffusers.OrNull(&c.classes),
		"include_fc":          diffusers.Into(&c.includeFC, flag),
		"use_combined_linear": diffusers.Into(&c.combined, flag),
	}.Read(content, Class)
	if err != nil {
		return nil, nil, err
	}
	return c, nil, c.Validate()
}

// MarshalJSON implements denoiser.Config.
func (c Config) MarshalJSON() ([]byte, error) {
	return json.Marshal(map[string]any{
		"_class_name":         Class,
		"sample_size":         diffusers.Sides(c.height, c.width),
		"unit_range":          c.unitRange,
		"spatial_dims":        2,
		"in_channels":         c.in,
		"out_channels":        c.out,
		"channels":            c.channels,
		"num_res_blocks":      c.layers,
		"attention_levels":    c.attends,
		"num_head_channels":   c.headChannels,
		"norm_num_groups":     c.groups,
		"norm_eps":            c.eps,
		"resblock_updown":     c.residualResampling,
		"num_class_embeds":    diffusers.Nullable(c.classes),
		"include_fc":          c.includeFC,
		"use_combined_linear": c.combined,
	})
}

// Validate implements denoiser.Config.
func (c Config) Validate() error {
	levels := len(c.channels)
	if err := errors.Join(
		diffusers.Within("sample_size", 1, blocks.MaxSide, c.height, c.width),
		diffusers.Within("in_channels", 1, blocks.MaxChannels, c.in),
		diffusers.Within("out_channels", 1, blocks.MaxChannels, c.out),
		diffusers.Within("the length of channels", 1, blocks.MaxLevels, levels),
		diffusers.Within("channels", 2, blocks.MaxChannels, c.channels...),
		diffusers.Within("num_res_blocks", 1, blocks.MaxLayers, c.layers...),
		diffusers.Within("num_head_channels", 0, blocks.MaxChannels, c.headChannels...),
		diffusers.Within("norm_num_groups", 1, blocks.MaxChannels, c.groups),
		diffusers.Within("num_class_embeds", 0, denoiser.MaxClassRows, c.classes),
	); err != nil {
		return err
	}
	switch multiple := c.Layout().SideMultiple; {
	case len(c.layers) != levels || len(c.attends) != levels || len(c.headChannels) != levels:
		return fmt.Errorf("num_res_blocks, attention_levels and num_head_channels must have %d entries, as channels has", levels)
	case !(c.eps > 0 && c.eps < 1):
		return fmt.Errorf("norm_eps is %g; it must lie between 0 and 1", c.eps)
	case slices.ContainsFunc(c.channels, func(n int) bool { return n%c.groups != 0 }):
		return fmt.Errorf("norm_num_groups is %d, which does not divide all of channels", c.groups)
	case c.height%multiple != 0 || c.width%multiple != 0:
		return fmt.Errorf("sample_size is %dx%d; with %d levels both sides must be multiples of %d", c.height, c.width, levels, multiple)
	}
	for i, n := range c.channels {
		if head := c.headChannels[i]; (c.attends[i] || i == levels-1) && (head == 0 || n%head != 0) {
			return fmt.Errorf("num_head_channels holds %d, which does not divide the %d channels of a level with attention", head, n)
		}
	}
	return nil
}
