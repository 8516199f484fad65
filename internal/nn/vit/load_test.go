package vit_test

import (
	"crypto/sha256"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/nn/vit/vittest"
)

func TestHashIsThatOfTheFile(t *testing.T) {
	folder := vittest.Write(t, 1)
	want := fmt.Sprintf("%x", sha256.Sum256(must(os.ReadFile(filepath.Join(folder, vit.WeightsFile)))(t)))
	if m := must(vit.Load(folder))(t); m.Hash != want || !reflect.DeepEqual(m, vit.Random(1)) || m.Hash == must(vit.Load(vittest.Write(t, 2)))(t).Hash {
		t.Errorf("the hash is %s, want %s and another for other weights", m.Hash, want)
	}
}

func TestRefusalsNameTheCause(t *testing.T) {
	file := func(name, content string) func(string) {
		return func(folder string) { check(t, os.WriteFile(filepath.Join(folder, name), []byte(content), 0o644)) }
	}
	config := func(keys string) func(string) {
		return file(vit.ConfigFile, `{"model_type": "dinov2", "num_hidden_layers": 3, "num_attention_heads": 2, `+keys+`}`)
	}
	without := func(name string) func(string) {
		return func(folder string) { check(t, os.Remove(filepath.Join(folder, name))) }
	}
	classToken := func(change func(*safetensors.Tensor)) func(string) {
		return func(folder string) {
			path := filepath.Join(folder, vit.WeightsFile)
			all, _, err := safetensors.Read(path)
			check(t, err)
			change(&all[slices.IndexFunc(all, func(t safetensors.Tensor) bool { return t.Name == "embeddings.cls_token" })])
			check(t, safetensors.Write(path, all, nil))
		}
	}
	for want, damage := range map[string]func(folder string){
		"hf:facebook/dinov2-small":      without(vit.ConfigFile),
		"Git LFS pointer":               file(vit.WeightsFile, "version https://git-lfs.github.com/spec/v1\noid sha256:"+vit.DefaultHash+"\nsize 88249960\n"),
		"pickle (.pth)":                 file(vit.WeightsFile, "PK\x03\x04\x00\x00\x08\x08"),
		"pickle dinov2.pth":             func(folder string) { without(vit.WeightsFile)(folder); file("dinov2.pth", "")(folder) },
		"a model of timm":               file(vit.ConfigFile, `{"architecture": "vit_small_patch14_dinov2"}`),
		"as safetensors only":           without(vit.WeightsFile),
		"is not a model's config":       file(vit.ConfigFile, "<html>"),
		`model_type is "vit"`:           config(`"model_type": "vit"`),
		`hidden_act is "relu"`:          config(`"hidden_act": "relu"`),
		"must be positive":              config(`"num_attention_heads": 0`),
		"32 features in 4 heads":        config(`"num_attention_heads": 4`),
		"layer.3.attention":             config(`"num_hidden_layers": 4000000000`),
		"has no place":                  config(`"num_hidden_layers": 2`),
		`weights_in.weight" is missing`: config(`"use_swiglu_ffn": true`),
		"image_std":                     file(vit.PreprocessorFile, `{"image_std": [1, 0, 1]}`),
		"holds a NaN":                   classToken(func(t *safetensors.Tensor) { t.Data[3] = float32(math.Inf(1)) }),
		"dimensions [32], not [1 1 32]": classToken(func(t *safetensors.Tensor) { t.Dims = []int{32} }),
		"is quantized":                  classToken(func(t *safetensors.Tensor) { t.Data, t.Bytes = nil, make([]byte, 32) }),
	} {
		folder := vittest.Write(t, 1)
		damage(folder)
		if _, err := vit.Load(folder); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want an error with %q, got %v", want, err)
		}
	}
}

func TestAFileIsNoEncoder(t *testing.T) {
	for name, want := range map[string]string{"dinov2.pth": "is a PyTorch pickle", vit.WeightsFile: "is a file"} {
		path := filepath.Join(t.TempDir(), name)
		check(t, os.WriteFile(path, nil, 0o644))
		if _, err := vit.Load(path); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want an error with %q, got %v", want, err)
		}
	}
}

func TestSettingsTellModelsOfEqualWeightsApart(t *testing.T) {
	const config = `{"model_type": "dinov2", "num_hidden_layers": 3, "num_attention_heads": `
	for _, c := range []struct{ file, content, want string }{
		{vit.ConfigFile, config + `1}`, "num_attention_heads"},
		{vit.ConfigFile, config + `2, "layer_norm_eps": 1e-5}`, "layer_norm_eps"},
		{vit.PreprocessorFile, `{"image_mean": [0.5, 0.5, 0.5]}`, "image_mean"},
		{vit.PreprocessorFile, `{"image_std": [0.5, 0.5, 0.5]}`, "image_std"},
		{vit.PreprocessorFile, `{"do_normalize": false}`, "image_mean"},
		{vit.PreprocessorFile, `{"image_mean": [0.485, 0.456, 0.406], "size": 256}`, "<nil>"},
	} {
		folder := vittest.Write(t, 1)
		check(t, os.WriteFile(filepath.Join(folder, c.file), []byte(c.content), 0o644))
		m := must(vit.Load(folder))(t)
		check(t, m.CheckSettings(""))
		if err := m.CheckSettings(vit.Random(1).Settings()); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: %v, want %s", c.content, err, c.want)
		}
	}
}

func TestWrongImagesAndLayersAreRefused(t *testing.T) {
	m, good := must(vit.Load(vittest.Write(t, 1)))(t), device.Shape{C: 3, H: 14, W: 28}
	for _, c := range []struct {
		image  device.Shape
		layers []int
	}{
		{device.Shape{C: 2, H: 14, W: 14}, []int{1}}, {device.Shape{C: 3, H: 14, W: 32}, []int{1}},
		{good, nil}, {good, []int{2, 1}}, {good, []int{1, 1}}, {good, []int{-1}}, {good, []int{4}},
	} {
		b := device.NewBuilder()
		if _, err := m.On(b).Features(b.Input("image", c.image), c.layers); err == nil {
			t.Errorf("%v is taken", c)
		}
	}
}

// FuzzConfig: any config beside good weights is refused, or gives an op list.
func FuzzConfig(f *testing.F) {
	folder := vittest.Write(f, 1)
	path := filepath.Join(folder, vit.ConfigFile)
	f.Add(must(os.ReadFile(path))(f))
	f.Add([]byte(`{"model_type": "dinov2_with_registers", "num_hidden_layers": 3, "num_attention_heads": 1}`))
	f.Fuzz(func(t *testing.T, config []byte) {
		check(t, os.WriteFile(path, config, 0o644))
		if m, err := vit.Load(folder); err == nil {
			b := device.NewBuilder()
			b.Output("features", must(m.On(b).Features(b.Input("image", device.Shape{C: 3, H: m.Patch, W: m.Patch}), []int{m.Layers}))(t))
			must(b.Forward())(t)
		}
	})
}
