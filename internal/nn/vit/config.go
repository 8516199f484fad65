package vit

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/system/disk"
)

// The files of a model's folder, as the hub has it.
const (
	ConfigFile       = "config.json"
	PreprocessorFile = "preprocessor_config.json" // may be absent
	WeightsFile      = "model.safetensors"

	maxConfig = 1 << 20 // bytes
)

// The values of model_type.
const (
	plainType     = "dinov2"
	registersType = "dinov2_with_registers"
)

// config is what transformers' Dinov2Config and the image processor say, beyond the shapes of the weights.
type config struct {
	Type       string  `json:"model_type"`
	Layers     int     `json:"num_hidden_layers"`
	Heads      int     `json:"num_attention_heads"`
	Eps        float32 `json:"layer_norm_eps"`
	Activation string  `json:"hidden_act"`
	SwiGLU     bool    `json:"use_swiglu_ffn"`
	QKVBias    bool    `json:"qkv_bias"`
	pixels     preprocessor
}

type preprocessor struct {
	Normalize bool      `json:"do_normalize"`
	Mean      []float32 `json:"image_mean"`
	Std       []float32 `json:"image_std"`
}

// defaultConfig has transformers' defaults, and ImageNet's statistics.
func defaultConfig() config {
	return config{
		Layers: 12, Heads: 12, Eps: 1e-6, Activation: "gelu", QKVBias: true,
		pixels: preprocessor{true, []float32{0.485, 0.456, 0.406}, []float32{0.229, 0.224, 0.225}},
	}
}

// CheckConfig returns the error of Load that follows from a folder's configs.
func CheckConfig(folder string) error {
	_, err := readConfig(folder)
	return err
}

func readConfig(folder string) (config, error) {
	c := defaultConfig()
	path := filepath.Join(folder, ConfigFile)
	if err := readJSON(path, &c); errors.Is(err, fs.ErrNotExist) {
		return c, fmt.Errorf("%w; an encoder is a DINOv2's folder as the hub has it, with %s and %s, or a name such as hf:facebook/dinov2-small", err, ConfigFile, WeightsFile)
	} else if err != nil {
		return c, err
	}
	if err := c.check(); err != nil {
		return c, fmt.Errorf("%s: %w", path, err)
	}
	path = filepath.Join(folder, PreprocessorFile)
	if err := readJSON(path, &c.pixels); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return c, err
	}
	if !c.pixels.Normalize {
		c.pixels.Mean, c.pixels.Std = make([]float32, colours), []float32{1, 1, 1}
	}
	if p := c.pixels; len(p.Mean) != colours || len(p.Std) != colours || min(p.Std[0], p.Std[1], p.Std[2]) <= 0 {
		return c, fmt.Errorf("%s: image_mean and image_std must be %d numbers each, the latter positive", path, colours)
	}
	return c, nil
}

func readJSON(path string, v any) error {
	content, err := disk.ReadRegular(path, maxConfig)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(content, v); err != nil {
		return fmt.Errorf("%s is not a model's config: %w", path, err)
	}
	return nil
}

func (c config) check() error {
	switch {
	case c.Type != plainType && c.Type != registersType:
		return fmt.Errorf("model_type is %.40q, and dploda computes %s and %s in the format of transformers: take hf:facebook/dinov2-small, for example", c.Type, plainType, registersType)
	case c.Activation != "gelu" && !c.SwiGLU:
		return fmt.Errorf("hidden_act is %.40q; dploda computes gelu", c.Activation)
	case c.Layers < 1 || c.Heads < 1 || c.Eps <= 0:
		return errors.New("num_hidden_layers, num_attention_heads and layer_norm_eps must be positive")
	}
	return nil
}

func (c config) checkWidth(width int) error {
	if c.Heads > width || width%(c.Heads*device.TokenAlignment) != 0 || width/c.Heads > device.MaxHeadWidth {
		return fmt.Errorf("it has %d features in %d heads; dploda computes heads of a multiple of %d features, up to %d", width, c.Heads, device.TokenAlignment, device.MaxHeadWidth)
	}
	return nil
}
