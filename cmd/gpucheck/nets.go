package main

import (
	"fmt"
	"runtime"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/unet"
)

// net is a network and how it is fine-tuned: a step has so many examples, of so many
// copies each.
type net struct {
	name          string
	config        unet.Config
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
		return []net{tiny()}
	}
	return []net{cifar(), general(), mnist()}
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

// sized fits the network to its images.
func (n net) sized() net {
	grid := diffusion.Codec{Image: n.image, Factor: n.unshuffle}.Grid()
	n.config.SampleHeight, n.config.SampleWidth = grid.H, grid.W
	n.config.InChannels, n.config.OutChannels = grid.C+n.prototypes, grid.C
	n.config.NumClassEmbeds = classes + 1
	return n
}

// trained is a network with random weights and random images for it.
type trained struct {
	net
	base        *denoiser.Base
	spec        adapter.Spec
	adapter     *adapter.Adapter
	data        *dataset.Memory
	preparation *diffusion.Preparation
	time        [][]float32
}

func (s *testbed) trained(n net) (*trained, error) {
	if t := s.made[n.name]; t != nil {
		return t, nil
	}
	t := &trained{net: n, time: n.config.TimeTable(timesteps), spec: adapter.Spec{
		Kind: adapter.LoDA, Rank: n.rank, Alpha: float64(n.rank), Nonlinearity: adapter.SiLU, Targets: []string{adapter.TargetConv}, Classes: classes,
	}}
	key := draws.New(draws.SeedKey(1, "gpucheck"))
	var err error
	if t.base, err = denoiser.NewBase(n.config, key); err != nil {
		return nil, err
	}
	if t.adapter, err = adapter.Start(t.base, t.spec, key); err != nil {
		return nil, err
	}
	// Adapters start at zero, where half of the gradients vanish.
	moved, random := t.adapter.Flat(), key.Stream(1, 0, draws.Noise)
	for i := range moved {
		moved[i] += float32(random.Normal()) / 50
	}
	if err := t.adapter.SetFlat(moved); err != nil {
		return nil, err
	}
	if t.data, err = images(n.image, key.Stream(0, 0, draws.Noise)); err != nil {
		return nil, err
	}
	tables, err := diffusion.NewTables(diffusion.Cosine, timesteps)
	if err != nil {
		return nil, err
	}
	t.preparation = &diffusion.Preparation{
		Tables: tables, Prediction: diffusion.Velocity, Codec: diffusion.Codec{Image: n.image, Factor: n.unshuffle},
		Times: diffusion.Range{From: 0, To: timesteps}, Mix: diffusion.LabelDrop(0.1), NoLabel: classes, PrototypeChannels: n.prototypes,
	}
	s.made[n.name] = t
	return t, t.preparation.Validate()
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

// gradient is a worker's task of the fine-tuning, with its parameters loaded.
func (t *trained) gradient(exe device.Executable, list *device.OpList, lanes, streams int) (*task.Gradient, error) {
	if err := t.adapter.SetParams(exe, list, t.base); err != nil {
		return nil, err
	}
	const nominal = 60_000
	m, err := plan.New(plan.Spec{
		Phase: "finetune", SampleRate: float64(t.batch) / nominal, Nominal: nominal, NoiseMultiplier: 1, ClipNorm: 1e-3, Dim: list.Trainable(), Steps: 1,
		LossBound: 1, ClipShare: true,
	})
	if err != nil {
		return nil, err
	}
	g := &task.Gradient{
		Mechanism: m, Executable: exe, Lanes: lanes, MicroBatch: lanes, Preparation: t.preparation, Time: t.time,
		Data: t.data, Units: dataset.EachImage(t.data.Len()), Copies: t.copies, Threads: streams, Loaders: max(1, runtime.NumCPU()/streams),
	}
	if err := g.Prepare(); err != nil {
		return nil, err
	}
	return g, g.SetParameters(task.EncodeParameters(m.ClipNorm, t.adapter.Flat()))
}
