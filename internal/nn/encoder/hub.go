package encoder

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/system/disk"
)

// The files of a network's folder, as the hub has it.
const (
	configFile  = "config.json"
	weightsFile = "model.safetensors"
	cardFile    = "README.md"

	maxSmall = 1 << 20 // bytes of config and card
)

// DefaultSide is the side to which images are scaled, in pixels.
const DefaultSide = 96

// normEps is the epsilon of every batch normalisation in PyTorch and timm.
const normEps = 1e-5

// hubConfig is what timm's config.json says, today in pretrained_cfg and formerly beside
// it. torchvision has no such file: one with the architecture alone does.
type hubConfig struct {
	Architecture string          `json:"architecture"`
	ModelType    string          `json:"model_type"` // transformers'
	Arguments    json.RawMessage `json:"model_args"` // that change the network
	GlobalPool   string          `json:"global_pool"`
	Pretrained   *preprocessing  `json:"pretrained_cfg"`
	preprocessing
}

type preprocessing struct {
	Tag  string    `json:"tag"`
	Mean []float32 `json:"mean"`
	Std  []float32 `json:"std"`
}

// Load reads a ResNet's folder with timm's or torchvision's names and folds its batch
// normalisations into the convolutions before them. side is that to which images are scaled.
func Load(folder string, side int) (*Network, error) {
	path := filepath.Join(folder, configFile)
	content, err := disk.ReadRegular(path, maxSmall)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w; an encoder is a ResNet's folder as the hub has it, with %s and %s, for example that of timm/resnet18.a1_in1k", err, configFile, weightsFile)
	}
	if err != nil {
		return nil, err
	}
	n, err := parseConfig(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	n.Licence = licence(filepath.Join(folder, cardFile))
	path = filepath.Join(folder, weightsFile)
	tensors, _, err := safetensors.ReadWeights(path, func(name string) bool {
		return !strings.HasPrefix(name, "fc.") && !strings.HasSuffix(name, ".num_batches_tracked")
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w; weights are read as safetensors only: download that file of the model, or save a .pth or .bin with safetensors.torch.save_file", err)
	}
	if err != nil {
		return nil, err
	}
	if n.weights, err = folded(tensors); err == nil {
		n.Input = device.Shape{C: len(n.mean), H: side, W: side}
		err = n.check()
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return n, nil
}

// CheckConfig returns the error of Load that follows from a folder's config.
func CheckConfig(folder string) error {
	content, err := disk.ReadRegular(filepath.Join(folder, configFile), maxSmall)
	if err == nil {
		_, err = parseConfig(content)
	}
	return err
}

func parseConfig(content []byte) (*Network, error) {
	var c hubConfig
	if err := json.Unmarshal(content, &c); err != nil {
		return nil, fmt.Errorf("it is not a model's config: %w", err)
	}
	switch {
	case c.Architecture == "" && c.ModelType != "":
		return nil, fmt.Errorf("this is a model of transformers (%.40q), whose layers have other names; take the same network from timm, for example timm/resnet50.a1_in1k", c.ModelType)
	case c.Architecture == "":
		return nil, errors.New(`it names no architecture; for weights of torchvision write {"architecture": "resnet18"}`)
	case len(c.Arguments) > 0 && string(c.Arguments) != "{}" && string(c.Arguments) != "null":
		return nil, fmt.Errorf("model_args is %.60s, which changes the network; take a model without them", c.Arguments)
	case c.GlobalPool != "" && c.GlobalPool != "avg":
		return nil, fmt.Errorf("global_pool is %.40q; dploda computes avg", c.GlobalPool)
	}
	if _, err := layersOf(c.Architecture, 0); err != nil || c.Architecture == SmallCNN {
		return nil, errOtherArchitecture(c.Architecture)
	}
	p := c.preprocessing
	if c.Pretrained != nil {
		p = *c.Pretrained
	}
	if p.Mean == nil && p.Std == nil { // ImageNet's, as torchvision has them
		p.Mean, p.Std = []float32{0.485, 0.456, 0.406}, []float32{0.229, 0.224, 0.225}
	}
	name := c.Architecture
	if p.Tag != "" {
		name += "." + p.Tag
	}
	return &Network{Architecture: c.Architecture, Name: name, mean: p.Mean, std: p.Std}, nil
}

var cardLicence = regexp.MustCompile(`(?m)^license: *([\w.+-]+) *\r?$`)

// licence is what the head of a model's card says, or "".
func licence(path string) string {
	card, err := disk.ReadRegular(path, maxSmall)
	if err != nil {
		return ""
	}
	head, _, _ := strings.Cut(strings.TrimPrefix(string(card), "---"), "\n---")
	if m := cardLicence.FindStringSubmatch(head); m != nil {
		return m[1]
	}
	return ""
}

// folded returns the convolutions with the normalisations that follow them: y = γ(Wx -
// μ)/√(σ² + ε) + β is a convolution with the bias β - γμ/√(σ² + ε).
func folded(tensors []safetensors.Tensor) (map[string]safetensors.Tensor, error) {
	given := map[string]safetensors.Tensor{}
	for _, t := range tensors {
		given[t.Name] = t
	}
	out := map[string]safetensors.Tensor{}
	for _, t := range tensors {
		conv, ok := strings.CutSuffix(t.Name, ".weight")
		if !ok || len(t.Dims) != 4 || t.Dims[0] < 1 {
			continue
		}
		delete(given, t.Name)
		norm, name := normOf(conv)
		var v [4][]float32
		for i, part := range []string{".weight", ".bias", ".running_mean", ".running_var"} {
			p, ok := given[norm+part]
			if !ok {
				return nil, fmt.Errorf("tensor %q is missing: %q has no batch normalisation after it", norm+part, t.Name)
			}
			if v[i] = p.Data; len(v[i]) != t.Dims[0] {
				return nil, fmt.Errorf("tensor %q has the dimensions %v, and %q has %d channels", norm+part, p.Dims, t.Name, t.Dims[0])
			}
			delete(given, norm+part)
		}
		weights, bias := make([]float32, len(t.Data)), make([]float32, t.Dims[0])
		each := len(t.Data) / t.Dims[0]
		for o := range bias {
			factor := float64(v[0][o]) / math.Sqrt(float64(v[3][o])+normEps)
			for i := o * each; i < (o+1)*each; i++ {
				weights[i] = float32(factor * float64(t.Data[i]))
			}
			bias[o] = float32(float64(v[1][o]) - float64(factor*float64(v[2][o])))
		}
		out[name+".weight"] = safetensors.Tensor{Name: name + ".weight", Dims: t.Dims, Data: weights}
		out[name+".bias"] = safetensors.Tensor{Name: name + ".bias", Dims: []int{t.Dims[0]}, Data: bias}
	}
	for name := range given {
		return nil, fmt.Errorf("tensor %q has no place in a ResNet", name)
	}
	return out, nil
}

// normOf is the normalisation after a convolution, and what the two are called together.
func normOf(conv string) (norm, name string) {
	if block, ok := strings.CutSuffix(conv, "downsample.0"); ok {
		return block + "downsample.1", block + "downsample"
	}
	at := strings.LastIndex(conv, "conv")
	if at < 0 {
		return conv + ".norm", conv
	}
	return conv[:at] + "bn" + conv[at+len("conv"):], conv
}

// WeightsHash is the SHA-256 of the weights in a folder that Load takes, as the hub shows it.
// Shards are hashed as one file.
func WeightsHash(folder string) (string, error) {
	files, err := safetensors.WeightFiles(filepath.Join(folder, weightsFile))
	hash := sha256.New()
	for _, path := range files {
		file, err := os.Open(path)
		if err != nil {
			return "", err
		}
		_, err = io.Copy(hash, file)
		if err := errors.Join(err, file.Close()); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("%x", hash.Sum(nil)), err
}
