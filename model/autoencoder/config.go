package autoencoder

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/nn/diffusers"
)

// Class is an architecture, by its name in diffusers.
type Class string

// The architectures.
const (
	KL    Class = "AutoencoderKL"      // Rombach et al. 2022; the latent is the posterior's mean
	VQ    Class = "VQModel"            // the same with a codebook, which the decoder applies
	Tiny  Class = "AutoencoderTiny"    // convolutions and ReLU alone
	MONAI Class = "MonaiAutoencoderKL" // MONAI's AutoencoderKL, whose blocks differ from diffusers'
)

// Config is what an autoencoder's config.json says of its computation.
type Config struct {
	Class          Class
	ImageChannels  int
	LatentChannels int // that the encoder gives, before any quant convolution
	// A diffusion model sees (latent - Shift) · Scaling.
	Scaling, Shift float64

	// Of KL and VQ; Channels and Groups also of MONAI.
	Channels                 []int // of each level, from the finest
	LayersPerBlock, Groups   int
	Attention                bool // in the middle
	QuantConv, PostQuantConv bool
	Codes, CodeChannels      int // of VQ's codebook; 0 channels: LatentChannels

	// Of Tiny, in the order in which the levels are computed.
	EncoderChannels, DecoderChannels []int
	EncoderBlocks, DecoderBlocks     []int

	monai monaiConfig
}

// defaults are the library's for the keys that config.json leaves out.
func defaults(class Class) Config {
	if class == MONAI {
		return Config{Class: MONAI, ImageChannels: 1, LatentChannels: 3, Scaling: 1, Groups: 32, monai: monaiConfig{encoderMiddle: true, decoderMiddle: true, includeFC: true, eps: 1e-6}}
	}
	if class == Tiny {
		return Config{
			Class: Tiny, ImageChannels: 3, LatentChannels: 4, Scaling: 1,
			EncoderChannels: []int{64, 64, 64, 64}, DecoderChannels: []int{64, 64, 64, 64},
			EncoderBlocks: []int{1, 3, 3, 3}, DecoderBlocks: []int{3, 3, 3, 1},
		}
	}
	c := Config{
		Class: class, ImageChannels: 3, LatentChannels: 4, Scaling: 0.18215,
		Channels: []int{64}, LayersPerBlock: 1, Groups: 32, Attention: true, QuantConv: true, PostQuantConv: true,
	}
	if class == VQ {
		c.LatentChannels, c.Codes = 3, 256
	}
	return c
}

// fields are the keys of the config's class that a field holds.
func (c *Config) fields() map[string]any {
	keys := map[string]any{"in_channels": &c.ImageChannels, "latent_channels": &c.LatentChannels, "scaling_factor": &c.Scaling}
	if c.Class == MONAI {
		maps.Copy(keys, c.monaiFields())
		return keys
	}
	if c.Class == Tiny {
		keys["encoder_block_out_channels"], keys["num_encoder_blocks"] = &c.EncoderChannels, &c.EncoderBlocks
		keys["decoder_block_out_channels"], keys["num_decoder_blocks"] = &c.DecoderChannels, &c.DecoderBlocks
	} else {
		keys["block_out_channels"], keys["layers_per_block"] = &c.Channels, &c.LayersPerBlock
		keys["norm_num_groups"], keys["mid_block_add_attention"] = &c.Groups, &c.Attention
	}
	if c.Class == VQ {
		keys["num_vq_embeddings"], keys["vq_embed_dim"] = &c.Codes, &c.CodeChannels
	} else {
		keys["shift_factor"] = &c.Shift
	}
	if c.Class == KL {
		keys["use_quant_conv"], keys["use_post_quant_conv"] = &c.QuantConv, &c.PostQuantConv
	}
	return keys
}

// implied are the keys of which dploda supports one value, given the fields.
func (c *Config) implied() map[string]any {
	if c.Class == MONAI {
		return map[string]any{"out_channels": c.ImageChannels, "spatial_dims": 2, "use_convtranspose": false}
	}
	if c.Class == Tiny {
		return map[string]any{"out_channels": c.ImageChannels, "act_fn": "relu", "upsample_fn": "nearest", "upsampling_scaling_factor": 2}
	}
	keys := map[string]any{
		"out_channels": c.ImageChannels, "act_fn": "silu",
		"down_block_types": slices.Repeat([]string{"DownEncoderBlock2D"}, len(c.Channels)),
		"up_block_types":   slices.Repeat([]string{"UpDecoderBlock2D"}, len(c.Channels)),
	}
	if c.Class == VQ {
		keys["norm_type"] = "group"
	} else {
		keys["latents_mean"], keys["latents_std"] = nil, nil
	}
	return keys
}

// idleKeys change neither encode nor decode. Tiny repeats its decoder's channels as block_out_channels.
var idleKeys = []string{"sample_size", "force_upcast", "lookup_from_codebook", "latent_magnitude", "latent_shift", "block_out_channels"}

// ParseConfig reads a config.json. Missing and null keys take diffusers' defaults; a key that is
// unknown, or has a value that is not supported, is an error that names it.
func ParseConfig(content []byte) (Config, error) {
	var keys map[string]json.RawMessage
	if json.Unmarshal(content, &keys) != nil || keys == nil {
		return Config{}, errors.New("it is not a JSON object")
	}
	var class Class
	if json.Unmarshal(keys["_class_name"], &class) != nil || !slices.Contains([]Class{KL, VQ, Tiny, MONAI}, class) {
		return Config{}, fmt.Errorf("_class_name is %.80q; dploda takes the autoencoders %s, %s and %s, and MONAI's AutoencoderKL", class, KL, Tiny, VQ)
	}
	c := defaults(class)
	fields := c.fields()
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		if value, ok := keys[key]; ok && string(value) != "null" && json.Unmarshal(value, fields[key]) != nil {
			return Config{}, fmt.Errorf("%s is %.80s, which is not of its type", key, value)
		}
		delete(keys, key)
	}
	if class == VQ && c.CodeChannels == 0 {
		c.CodeChannels = c.LatentChannels
	}
	if err := c.Validate(); err != nil {
		return Config{}, err
	}
	return c, c.checkRest(keys)
}

// checkRest holds the keys that no field has against what is computed.
func (c *Config) checkRest(keys map[string]json.RawMessage) error {
	implied := c.implied()
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		want, known := implied[key]
		if strings.HasPrefix(key, "_") || slices.Contains(idleKeys, key) {
			continue
		}
		if !known {
			return fmt.Errorf("the key %.80q is not one that dploda knows; remove it if the model does not need it", key)
		}
		supported, _ := json.Marshal(want) // plain values: cannot fail
		if !sameJSON(keys[key], supported) {
			return fmt.Errorf("%s is %.80s; dploda supports %s here", key, strings.Join(strings.Fields(string(keys[key])), " "), supported)
		}
	}
	return nil
}

func sameJSON(a, b []byte) bool {
	var x, y any
	return json.Unmarshal(a, &x) == nil && json.Unmarshal(b, &y) == nil && reflect.DeepEqual(x, y)
}

// MarshalJSON writes a config.json that diffusers reads, its keys sorted.
func (c Config) MarshalJSON() ([]byte, error) {
	keys := c.fields()
	maps.Copy(keys, c.implied())
	keys["_class_name"] = c.Class
	return json.Marshal(keys)
}

// Limits keep a hostile or mistyped config from asking for absurd memory.
const (
	maxLevels         = 6
	maxChannels       = 2048
	maxLatentChannels = 64
	maxLayers         = 16
	maxCodes          = 1 << 18
)

// Validate checks that the config describes a network that can be built. Its errors name
// config.json's keys.
func (c Config) Validate() error {
	switch {
	case c.ImageChannels != 1 && c.ImageChannels != 3:
		return fmt.Errorf("in_channels is %d; dploda takes grey images (1 channel) and RGB ones (3)", c.ImageChannels)
	case !(c.Scaling >= 1e-6 && c.Scaling <= 1e6 && math.Abs(c.Shift) <= 1e6):
		return fmt.Errorf("scaling_factor is %g and shift_factor %g; dploda supports 1e-6 to 1e6, and a shift of at most 1e6", c.Scaling, c.Shift)
	}
	if err := diffusers.Within("latent_channels", 1, maxLatentChannels, c.LatentChannels); err != nil {
		return err
	}
	if c.Class == MONAI {
		return c.checkMONAI()
	}
	if c.Class == Tiny {
		return errors.Join(c.checkTiny("encoder", c.EncoderChannels, c.EncoderBlocks), c.checkTiny("decoder", c.DecoderChannels, c.DecoderBlocks))
	}
	err := errors.Join(
		diffusers.Within("the length of block_out_channels", 1, maxLevels, len(c.Channels)), diffusers.Within("block_out_channels", 1, maxChannels, c.Channels...),
		diffusers.Within("layers_per_block", 1, maxLayers, c.LayersPerBlock), diffusers.Within("norm_num_groups", 1, maxChannels, c.Groups),
	)
	if c.Class == VQ {
		err = errors.Join(err, diffusers.Within("num_vq_embeddings", 1, maxCodes, c.Codes), diffusers.Within("vq_embed_dim", 1, maxLatentChannels, c.CodeChannels))
	}
	if err == nil && slices.ContainsFunc(c.Channels, func(n int) bool { return n%c.Groups != 0 }) {
		return fmt.Errorf("norm_num_groups is %d, which does not divide all of block_out_channels", c.Groups)
	}
	return err
}

func (c Config) checkTiny(half string, channels, blocks []int) error {
	channelsKey, blocksKey := half+"_block_out_channels", "num_"+half+"_blocks"
	switch {
	case len(channels) != len(blocks) || len(blocks) != len(c.EncoderBlocks):
		return fmt.Errorf("%s, %s and num_encoder_blocks must have as many entries", channelsKey, blocksKey)
	case len(slices.Compact(slices.Clone(channels))) > 1:
		return fmt.Errorf("%s is %v; all levels of an %s have as many channels", channelsKey, channels, Tiny)
	}
	return errors.Join(diffusers.Within("the length of "+blocksKey, 1, maxLevels, len(blocks)), diffusers.Within(channelsKey, 1, maxChannels, channels...), diffusers.Within(blocksKey, 0, maxLayers, blocks...))
}

// Factor is how many pixels of a side become one latent.
func (c Config) Factor() int { return 1 << (max(len(c.Channels), len(c.EncoderBlocks)) - 1) }

// unitRange reports whether the network's images go from 0 to 1, not from -1 to 1.
func (c Config) unitRange() bool { return c.Class == Tiny || c.monai.unitRange }

// channels returns the number of channels of the latents that a diffusion model sees.
func (c Config) channels() int {
	if c.Class == VQ {
		return c.CodeChannels
	}
	return c.LatentChannels
}

// MaxSide bounds the images of an autoencoder, in pixels.
const MaxSide = 512

// Latent is the shape of an image's latent, or says why such an image has none. An autoencoder for colour takes a grey
// image as three equal channels, and gives their mean back.
func (c Config) Latent(image device.Shape) (device.Shape, error) {
	f := c.Factor()
	switch {
	case image.C != c.ImageChannels && image.C != 1:
		return device.Shape{}, fmt.Errorf("the autoencoder takes images of %d channels, not of %d", c.ImageChannels, image.C)
	case min(image.H, image.W) < 1 || max(image.H, image.W) > MaxSide || image.H%f != 0 || image.W%f != 0:
		return device.Shape{}, fmt.Errorf("the autoencoder takes images whose sides are multiples of %d and at most %d pixels, not %dx%d", f, MaxSide, image.H, image.W)
	}
	return device.Shape{C: c.channels(), H: image.H / f, W: image.W / f}, nil
}
