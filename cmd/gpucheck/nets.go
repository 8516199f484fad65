package main

import (
	"encoding/json"
	"fmt"
	"math"
	"runtime"
	"slices"
	"strings"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/autoencoder"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/model/unet"
)

// net is a network and how it is fine-tuned: a step has so many examples, of so many
// copies each.
type net struct {
	name          string
	config        unet.Config
	latent        denoiser.Config // in the place of config: a network that sees latents, and prompts
	works         []string
	lanes         int // the most that are worth measuring; 0: any
	image         device.Shape
	unshuffle     int
	prototypes    int // channels
	rank          int
	batch, copies int
	torchBatch    int // noised images that PyTorch computes at once; 0: it is not compared
}

const (
	classes    = 10
	timesteps  = 1000
	dataImages = 4096
)

// nets returns the networks to measure, the most telling first.
func (o *options) nets() []net {
	if o.small {
		return []net{tiny(), tinyStableDiffusion(), o.guide()}
	}
	return []net{cifar(), general(), stableDiffusion(), o.guide(), mnist()}
}

// cifar has the shape of google/ddpm-cifar10-32, 36 million parameters.
func cifar() net {
	c := unet.Defaults()
	c.BlockOutChannels, c.DownsamplePadding, c.AttentionHeadDim = []int{128, 256, 256, 256}, 0, 0
	c.DownBlockTypes = []string{"DownBlock2D", "AttnDownBlock2D", "DownBlock2D", "DownBlock2D"}
	c.UpBlockTypes = []string{"UpBlock2D", "UpBlock2D", "AttnUpBlock2D", "UpBlock2D"}
	c.NormEps, c.FlipSinToCos, c.FreqShift = 1e-6, false, 1
	return net{name: "cifar", config: c, image: device.Shape{C: 3, H: 32, W: 32}, unshuffle: 1, rank: 8, batch: 2048, copies: 8, torchBatch: 512}.sized()
}

// general has the shape of builtin:general.
func general() net {
	c := unet.Defaults()
	c.BlockOutChannels, c.LayersPerBlock, c.NormNumGroups, c.AttentionHeadDim = []int{24, 48, 64}, 1, 8, 64
	c.DownBlockTypes, c.UpBlockTypes = slices.Repeat([]string{"DownBlock2D"}, 3), slices.Repeat([]string{"UpBlock2D"}, 3)
	return net{name: "general", config: c, image: device.Shape{C: 3, H: 32, W: 32}, unshuffle: 1, rank: 8, batch: 4096, copies: 8, torchBatch: 2048}.sized()
}

// mnist is a run on builtin:omniglot.
func mnist() net {
	c := unet.Defaults()
	c.BlockOutChannels, c.LayersPerBlock, c.NormNumGroups, c.AttentionHeadDim = []int{32, 64}, 1, 8, 64
	c.DownBlockTypes, c.UpBlockTypes = []string{"DownBlock2D", "AttnDownBlock2D"}, []string{"AttnUpBlock2D", "UpBlock2D"}
	return net{name: "mnist", config: c, image: device.Shape{C: 1, H: 28, W: 28}, unshuffle: 2, prototypes: 1, rank: 4, batch: 1024, copies: 2}.sized()
}

// tiny has little of everything.
func tiny() net {
	n := mnist()
	n.name, n.image, n.rank, n.batch, n.copies = "tiny", device.Shape{C: 1, H: 8, W: 8}, 2, 3, 1
	n.torchBatch = 4
	n.config.BlockOutChannels, n.config.NormNumGroups, n.config.AttentionHeadDim = []int{8, 16}, 4, 8
	return n.sized()
}

// stableDiffusion has the shape of version 1.5, for 512 pixels.
func stableDiffusion() net {
	return textToImage("stable-diffusion", 64, 2, 8, 32, []int{320, 640, 1280, 1280})
}

// tinyStableDiffusion has each of its ops.
func tinyStableDiffusion() net {
	n := textToImage("tiny-stable-diffusion", 4, 1, 2, 4, []int{16, 32})
	n.batch, n.works = 2, []string{finetune}
	return n
}

func textToImage(name string, side, layers, heads, groups int, channels []int) net {
	down, up := slices.Repeat([]string{"CrossAttnDownBlock2D"}, len(channels)), slices.Repeat([]string{"CrossAttnUpBlock2D"}, len(channels))
	down[len(down)-1], up[0] = "DownBlock2D", "UpBlock2D"
	content, _ := json.Marshal(map[string]any{ // numbers and texts
		"_class_name": "UNet2DConditionModel", "sample_size": side, "in_channels": 4, "out_channels": 4, "block_out_channels": channels, "layers_per_block": layers,
		"down_block_types": down, "up_block_types": up, "attention_head_dim": heads, "norm_num_groups": groups, "cross_attention_dim": 12 * side,
	})
	c, _, err := pretrained.ParseConfig(content)
	if err != nil {
		panic(err) // both callers' shapes are sound
	}
	return net{name: name, latent: c, works: []string{finetune, sample}, lanes: 32, image: device.Shape{C: 4, H: side, W: side}, unshuffle: 1, rank: 4, batch: 64, copies: 1}
}

// guide is no denoiser, but what a default run computes on images of 128 pixels.
func (o *options) guide() net {
	n := net{name: "guide", works: []string{encodeImages, steer}, image: device.Shape{C: 3, H: 128, W: 128}}
	if o.encoder == "" {
		n.name += " with a tiny encoder"
	}
	if o.small {
		n.image.H, n.image.W = 16, 16
	}
	return n
}

func (n net) network() denoiser.Config {
	if n.latent != nil {
		return n.latent
	}
	return n.config
}

// sized fits the network to its images.
func (n net) sized() net {
	grid := diffusion.Codec{Image: n.image, Factor: n.unshuffle}.Grid()
	n.config.SampleHeight, n.config.SampleWidth = grid.H, grid.W
	n.config.InChannels, n.config.OutChannels = grid.C+n.prototypes, grid.C
	n.config.NumClassEmbeds, n.works = classes+1, []string{finetune, pretrain, sample}
	return n
}

// trained is a network with random images for it.
type trained struct {
	net
	spec        adapter.Spec
	data        *dataset.Memory
	latents     *autoencoder.Latents
	preparation *diffusion.Preparation
	time        [][]float32
}

func (s *testbed) trained(n net) (*trained, error) {
	if t := s.made[n.name]; t != nil {
		return t, nil
	}
	t := &trained{net: n, time: n.network().TimeTable(timesteps), spec: adapter.Spec{
		Kind: adapter.LoDA, Rank: n.rank, Alpha: float64(n.rank), Nonlinearity: adapter.SiLU, Targets: []string{adapter.TargetConv}, Classes: classes,
	}}
	codec, pixels := diffusion.Codec{Image: n.image, Factor: n.unshuffle}, n.image
	if n.latent != nil {
		pixels, codec.Latent, codec.Image.C = device.Shape{C: 1, H: 1, W: 1}, n.image, 3 // nobody reads the pixels
		t.latents = &autoencoder.Latents{Shape: n.image, Values: slices.Repeat([][]float32{uniform("latent", n.image.Len())}, dataImages)}
		t.spec.Kind, t.spec.Nonlinearity, t.spec.Targets = adapter.LoRA, "", []string{adapter.TargetAttention}
	}
	var err error
	if t.data, err = images(pixels, draws.New(draws.SeedKey(1, "gpucheck")).Stream(0, 0, draws.Noise)); err != nil {
		return nil, err
	}
	tables, err := diffusion.NewTables(diffusion.Cosine, timesteps)
	if err != nil {
		return nil, err
	}
	t.preparation = &diffusion.Preparation{
		Tables: tables, Prediction: diffusion.Velocity, Codec: codec,
		Times: diffusion.Range{From: 0, To: timesteps}, Mix: diffusion.LabelDrop(0.1), NoLabel: classes, PrototypeChannels: n.prototypes,
	}
	s.made[n.name] = t
	return t, t.preparation.Validate()
}

// randomize gives all parameters values of the size that PyTorch starts them at, and returns the trainable ones. No
// adapter starts at zero, where half of the gradients vanish.
func randomize(exe device.Executable, list *device.OpList) (trainable []float32, _ error) {
	for _, p := range list.Params() {
		// Numbers repeat, since drawing all of Stable Diffusion's would take longer than its steps.
		first, size := uniform(p.Name, min(p.Len(), 1<<16+1)), 1/math.Sqrt(float64(p.Len()/p.Dims[0]))
		if p.Trainable || len(p.Dims) == 1 {
			size = min(size, 0.03)
		}
		for i := range first {
			if first[i] *= float32(size); len(p.Dims) == 1 && strings.HasSuffix(p.Name, ".weight") { // a norm's gain
				first[i]++
			}
		}
		values := slices.Repeat(first, p.Len()/len(first)+1)[:p.Len()]
		if err := exe.SetParam(p.Name, values); err != nil {
			return nil, err
		}
		if p.Trainable {
			trainable = append(trainable, values...)
		}
	}
	return trainable, nil
}

// images are random ones of the classes in turn.
func images(shape device.Shape, s *draws.Stream) (*dataset.Memory, error) {
	names, pixels, labels := make([]string, classes), make([]uint8, dataImages*shape.Len()), make([]uint16, dataImages)
	for i := range names {
		names[i] = fmt.Sprint(i)
	}
	for i := range pixels {
		pixels[i] = uint8(s.Uint64())
	}
	for i := range labels {
		labels[i] = uint16(i % classes)
	}
	return dataset.NewMemory(shape.C, shape.H, shape.W, names, pixels, labels)
}

// gradient is a worker's task of the fine-tuning, with its parameters loaded. It also returns these.
func (t *trained) gradient(exe device.Executable, list *device.OpList, lanes, streams int) (*task.Gradient, []byte, error) {
	weights, err := randomize(exe, list)
	if err != nil {
		return nil, nil, err
	}
	const nominal = 60_000
	m, err := plan.New(plan.Spec{
		Phase: "finetune", SampleRate: float64(t.batch) / nominal, Nominal: nominal, NoiseMultiplier: 1, ClipNorm: 1e-3, Dim: list.Trainable(), Steps: 1,
		LossBound: 1, ClipShare: true,
	})
	if err != nil {
		return nil, nil, err
	}
	g := &task.Gradient{
		Mechanism: m, Executable: exe, Lanes: lanes, MicroBatch: lanes, Preparation: t.preparation, Time: t.time,
		Data: t.data, Latents: t.latents, Units: dataset.EachImage(t.data.Len()), Copies: t.copies, Threads: streams, Loaders: max(1, runtime.NumCPU()/streams),
	}
	if err := g.Prepare(); err != nil {
		return nil, nil, err
	}
	state := task.EncodeParameters(m.ClipNorm, weights)
	return g, state, g.SetParameters(state)
}
