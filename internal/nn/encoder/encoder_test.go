package encoder

import (
	"bytes"
	"errors"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/nn/draws"
)

// shades are random images, each of its own brightness in each channel, so that features
// have more than one direction of some size.
func shades(n int) pictures {
	p := pictures{c: 3, h: 12, w: 12, pixels: make([]uint8, n*3*12*12)}
	s := draws.New(draws.SeedKey(1, "encoder test")).Stream(0, 0, draws.Noise)
	for start := 0; start < len(p.pixels); start += 12 * 12 {
		most := 1 + s.Uint64()%255
		for i := range 12 * 12 {
			p.pixels[start+i] = uint8(s.Uint64() % most)
		}
	}
	return p
}

func fitted(t *testing.T, images Images) *Encoder {
	t.Helper()
	n, err := Load("testdata/resnet18", 16)
	if err != nil {
		t.Fatal(err)
	}
	e, _, err := Fit(t.Context(), cpu.New(), 2, n, images)
	if err != nil {
		t.Fatal(err)
	}
	return e
}

func features(t *testing.T, e *Encoder, threads int, images Images, ids []int) [][]float32 {
	t.Helper()
	m, err := e.On(cpu.New(), threads)
	if err != nil {
		t.Fatal(err)
	}
	v, err := m.Features(t.Context(), images, ids)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// TestWhitened: on the images of the fit, features have mean 0, variance 1 and no correlation.
func TestWhitened(t *testing.T) {
	images := shades(200)
	e := fitted(t, images)
	rows := features(t, e, 2, images, All(images))
	if d := e.Dimensions(); d < 5 || d > e.Width() {
		t.Fatalf("%d directions of %d features", d, e.Width())
	}
	for i := range e.Dimensions() {
		for j := range i + 1 {
			var mean, product float64
			for _, v := range rows {
				mean += float64(v[i]) / float64(len(rows))
				product += float64(v[i]) * float64(v[j]) / float64(len(rows))
			}
			want := 0.0
			if i == j {
				want = 1
			}
			if math.Abs(mean) > 1e-3 || math.Abs(product-want) > 1e-2 {
				t.Fatalf("direction %d has mean %.3g, and with %d the moment %.4f", i, mean, j, product)
			}
		}
	}
}

// TestSameBits: an image has one vector, in any company, at any place and on any threads.
func TestSameBits(t *testing.T) {
	images := shades(60)
	e := fitted(t, images)
	want := features(t, e, 1, images, All(images))
	for _, threads := range []int{1, 3} {
		for _, ids := range [][]int{{7}, {59, 7, 7, 0}, slices.Concat(All(images)[20:], All(images)[:20])} {
			for i, v := range features(t, e, threads, images, ids) {
				if !slices.Equal(v, want[ids[i]]) {
					t.Fatalf("image %d among %d on %d threads has another vector", ids[i], len(ids), threads)
				}
			}
		}
	}
}

func TestTheFileHasAll(t *testing.T) {
	images := shades(60)
	e := fitted(t, images)
	content, err := e.Encode()
	if err != nil {
		t.Fatal(err)
	}
	read, err := Parse(content)
	if err != nil {
		t.Fatal(err)
	}
	if read.Name != "resnet18.random" || read.Input != e.Input {
		t.Errorf("read %q for %v", read.Name, read.Input)
	}
	want, got := features(t, e, 1, images, All(images)), features(t, read, 1, images, All(images))
	for i := range want {
		if !slices.Equal(want[i], got[i]) {
			t.Fatalf("image %d has another vector after reading", i)
		}
	}
	if again, err := read.Encode(); err != nil || !bytes.Equal(again, content) {
		t.Errorf("written again, it has other bytes (%v)", err)
	}
	if weights := 2 * 44_000; len(content) > 2*weights {
		t.Errorf("%d bytes: weights are to be kept in half precision", len(content))
	}
}

func TestFitRefuses(t *testing.T) {
	n, err := Load("testdata/resnet18", 16)
	if err != nil {
		t.Fatal(err)
	}
	for want, images := range map[string]Images{
		"needs at least 40 public images, not 39": shades(39),
		"all look alike": pictures{3, 12, 12, make([]uint8, 50*3*12*12)},
		"takes images of 3 channel(s) and not of 4": pictures{4, 6, 6, make([]uint8, 50*4*6*6)},
	} {
		if _, _, err := Fit(t.Context(), cpu.New(), 1, n, images); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, not %q", err, want)
		}
	}
}

// TestFeaturesThatAreNoNumbers: finite weights may still be too large for the images.
func TestFeaturesThatAreNoNumbers(t *testing.T) {
	folder := changed(t, func(tensors map[string]*safetensors.Tensor) {
		for i := range tensors["layer4.1.bn2.weight"].Data {
			tensors["layer4.1.bn1.weight"].Data[i] = 1e6
			tensors["layer4.1.bn2.weight"].Data[i] = 1e37
		}
	})
	n, err := Load(folder, 16)
	if err == nil {
		_, _, err = Fit(t.Context(), cpu.New(), 1, n, shades(50))
	}
	if !errors.Is(err, errNoNumber) {
		t.Errorf("error %v", err)
	}
}

// changed is a copy of testdata/resnet18 with other tensors.
func changed(t *testing.T, change func(map[string]*safetensors.Tensor)) string {
	t.Helper()
	folder := t.TempDir()
	tensors, _, err := safetensors.ReadSome("testdata/resnet18/model.safetensors", func(name string) bool { return !strings.HasSuffix(name, "tracked") })
	if err != nil {
		t.Fatal(err)
	}
	byName := map[string]*safetensors.Tensor{}
	for i := range tensors {
		byName[tensors[i].Name] = &tensors[i]
	}
	change(byName)
	tensors = nil
	for _, tensor := range byName {
		tensors = append(tensors, *tensor)
	}
	config, err := os.ReadFile("testdata/resnet18/config.json")
	if err == nil {
		err = errors.Join(os.WriteFile(filepath.Join(folder, configFile), config, 0o600), safetensors.Write(filepath.Join(folder, weightsFile), tensors, nil))
	}
	if err != nil {
		t.Fatal(err)
	}
	return folder
}

func TestWeightsRefused(t *testing.T) {
	for want, change := range map[string]func(map[string]*safetensors.Tensor){
		`tensor "layer3.1.conv2.weight" of a resnet18 is missing`: func(m map[string]*safetensors.Tensor) {
			for _, name := range []string{"conv2.weight", "bn2.weight", "bn2.bias", "bn2.running_mean", "bn2.running_var"} {
				delete(m, "layer3.1."+name)
			}
		},
		`tensor "bn1.running_var" is missing`: func(m map[string]*safetensors.Tensor) { delete(m, "bn1.running_var") },
		`tensor "layer1.0.conv2.weight" has the dimensions [8 4 3 3] where a resnet18 asks for [8 8 3 3]`: func(m map[string]*safetensors.Tensor) {
			w := m["layer1.0.conv2.weight"]
			w.Dims, w.Data = []int{8, 4, 3, 3}, w.Data[:8*4*9]
		},
		`tensor "layer2.0.conv1.weight" holds values that are not finite`: func(m map[string]*safetensors.Tensor) {
			m["layer2.0.conv1.weight"].Data[5] = float32(math.NaN())
		},
		`tensor "layer1.0.se.fc.bias" has no place in a ResNet`: func(m map[string]*safetensors.Tensor) {
			m["x"] = &safetensors.Tensor{Name: "layer1.0.se.fc.bias", Dims: []int{1}, Data: []float32{1}}
		},
	} {
		if _, err := Load(changed(t, change), 16); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v\nnot %s", err, want)
		}
	}
}

func TestFoldersRefused(t *testing.T) {
	for config, want := range map[string]string{
		"":                             "an encoder is a ResNet's folder as the hub has it",
		"{":                            "not a model's config",
		`{"model_type": "resnet"}`:     "a model of transformers (\"resnet\"), whose layers have other names; take the same network from timm",
		`{"num_classes": 10}`:          "it names no architecture",
		`{"architecture": "vit_tiny"}`: "dploda computes no vit_tiny; take one of the ResNets resnet101, ",
		`{"architecture": "cnn"}`:      "dploda computes no cnn",
		`{"architecture": "resnet18"}`: "weights are read as safetensors only",
		`{"architecture": "resnet18", "model_args": {"act_layer": "silu"}}`: "model_args is",
		`{"architecture": "resnet18", "global_pool": "max"}`:                "dploda computes avg",
	} {
		folder := t.TempDir()
		if config != "" {
			if err := os.WriteFile(filepath.Join(folder, configFile), []byte(config), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := Load(folder, 96); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, not %q", config, err, want)
		}
	}
	if _, err := Load("testdata/resnet18", 4); err == nil || !strings.Contains(err.Error(), "8 to 512 a side") {
		t.Errorf("a side of 4 pixels: %v", err)
	}
	if _, err := Load("testdata/resnet18", 0); err == nil {
		t.Error("a side of no pixels is taken")
	}
}

func TestFilesRefused(t *testing.T) {
	e := fitted(t, shades(60))
	file := func(change func(tensors []safetensors.Tensor, metadata map[string]string)) []byte {
		content, err := e.Encode()
		if err != nil {
			t.Fatal(err)
		}
		tensors, metadata, err := safetensors.Decode(content)
		if err != nil {
			t.Fatal(err)
		}
		change(tensors, metadata)
		if content, err = safetensors.Encode(tensors, metadata); err != nil {
			t.Fatal(err)
		}
		return content
	}
	for want, change := range map[string]func([]safetensors.Tensor, map[string]string){
		"not an encoder that dploda wrote":          func(_ []safetensors.Tensor, m map[string]string) { delete(m, keyFormat) },
		`encoder format "3"; this dploda reads "1"`: func(_ []safetensors.Tensor, m map[string]string) { m[keyFormat] = "3" },
		"not a number":                 func(_ []safetensors.Tensor, m map[string]string) { m[keyFormat] = cutFormat },
		"after -1":                     func(_ []safetensors.Tensor, m map[string]string) { m[keyFormat], m[keyStages] = cutFormat, "-1" },
		"not three numbers":            func(_ []safetensors.Tensor, m map[string]string) { m[keyImage] = "3 x" },
		"one line of text each":        func(_ []safetensors.Tensor, m map[string]string) { m[keyName] = "a\nb" },
		"beyond what an encoder takes": func(_ []safetensors.Tensor, m map[string]string) { m[keyImage] = "3 100000 100000" },
		"do not fit the network's 20 features": func(tensors []safetensors.Tensor, _ map[string]string) {
			for i := range tensors {
				if tensors[i].Name == whitening {
					tensors[i].Data[3] = float32(math.Inf(1))
				}
			}
		},
	} {
		if _, err := Parse(file(change)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, not %q", err, want)
		}
	}
}

func TestTheCardsLicence(t *testing.T) {
	folder := changed(t, func(map[string]*safetensors.Tensor) {})
	card := "---\ntags:\n- timm\nlicense: apache-2.0\n---\n# A model\nlicense: none\n"
	if err := os.WriteFile(filepath.Join(folder, cardFile), []byte(card), 0o600); err != nil {
		t.Fatal(err)
	}
	n, err := Load(folder, 16)
	if err != nil || n.Licence != "apache-2.0" {
		t.Errorf("%+v, %v", n, err)
	}
	if n.Name != "resnet18.random" {
		t.Errorf("name %q", n.Name)
	}
}
