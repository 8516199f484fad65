// Package works describes the whole steps that `dploda bench` measures.
package works

import (
	"fmt"

	"github.com/dploda/dploda/internal/command/audit/specimen"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/bench"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/dpsgd"
	"github.com/dploda/dploda/internal/run/pretraining"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/setup/forecast"
	"github.com/dploda/dploda/model/pretrained"
)

// What the benchmarks' works are like. Batches are whole groups of lanes for
// two threads, so that every lane is live.
const (
	workClasses     = 10
	finetuneImages  = 32
	pretrainImages  = 64
	sampleImages    = 32
	classifierBatch = 64
)

// filled is so many images, or as many as fill two groups of a device that has more lanes.
func filled(images int, dev device.Device) int {
	return min(max(images, 2*dev.Lanes()), forecast.WorkDataImages)
}

// benchNet is a network that the benchmarks train and sample.
type benchNet struct {
	name      string
	image     device.Shape
	unshuffle int
	prototype bool
	unet      config.UNet
	benchSettings
}

// benchSettings are the settings of fine-tuning and sampling. tools/bench_torch.py has them, too.
type benchSettings struct {
	rank, copies int
	sampleSteps  int // of DPM-Solver++(2M), without guidance
}

// usedNets are what most runs use, as init sets them up: builtin:general and google/ddpm-cifar10-32.
// Two steps of the latter take seconds.
func usedNets() []benchNet {
	image := device.Shape{C: 3, H: 32, W: 32}
	return []benchNet{{
		name: "general", image: image, unshuffle: 1, benchSettings: benchSettings{rank: 4, copies: 1, sampleSteps: 5},
		unet: config.UNet{
			SampleSize: config.Square(32), BlockOutChannels: []int{24, 48, 64}, LayersPerBlock: 1,
			DownBlockTypes: []string{"DownBlock2D", "DownBlock2D", "DownBlock2D"},
			UpBlockTypes:   []string{"UpBlock2D", "UpBlock2D", "UpBlock2D"},
			NormNumGroups:  8, NormEps: 1e-5, AttentionHeadDim: 64, AddAttention: true, DownsamplePadding: 1, FlipSinToCos: true,
		},
	}, {
		name: "ddpm-cifar10", image: image, unshuffle: 1, benchSettings: benchSettings{rank: 4, copies: 1, sampleSteps: 2},
		unet: config.UNet{
			SampleSize: config.Square(32), BlockOutChannels: []int{128, 256, 256, 256}, LayersPerBlock: 2,
			DownBlockTypes: []string{"DownBlock2D", "AttnDownBlock2D", "DownBlock2D", "DownBlock2D"},
			UpBlockTypes:   []string{"UpBlock2D", "UpBlock2D", "AttnUpBlock2D", "UpBlock2D"},
			NormNumGroups:  32, NormEps: 1e-6, AttentionHeadDim: 256, AddAttention: true, FreqShift: 1,
		},
	}}
}

// benchNets are U-Nets of 32 and 64 channels on grey 28x28 and RGB 32x32
// images, with attention at the two lower of three levels; the demo's; and usedNets.
func benchNets() []benchNet {
	var nets []benchNet
	for _, image := range []device.Shape{{C: 1, H: 28, W: 28}, {C: 3, H: 32, W: 32}} {
		for _, width := range []int{32, 64} {
			nets = append(nets, benchNet{
				name: fmt.Sprintf("unet%d@%d", width, image.H), image: image, unshuffle: 1,
				unet: config.UNet{
					SampleSize: config.Square(image.H), BlockOutChannels: []int{width, 2 * width, 2 * width}, LayersPerBlock: 2,
					DownBlockTypes: []string{"DownBlock2D", "AttnDownBlock2D", "AttnDownBlock2D"},
					UpBlockTypes:   []string{"AttnUpBlock2D", "AttnUpBlock2D", "UpBlock2D"},
					NormNumGroups:  width / 2, // 16 and 32, as diffusers' checkpoints have 32
				},
			})
		}
	}
	nets = append(nets, benchNet{
		name: "demo", image: device.Shape{C: 1, H: 28, W: 28}, unshuffle: 2, prototype: true,
		unet: config.UNet{
			SampleSize: config.Square(14), BlockOutChannels: []int{32, 64}, LayersPerBlock: 1,
			DownBlockTypes: []string{"DownBlock2D", "AttnDownBlock2D"}, UpBlockTypes: []string{"AttnUpBlock2D", "UpBlock2D"},
			NormNumGroups: 8,
		},
	})
	for i := range nets {
		nets[i].benchSettings = benchSettings{rank: 8, copies: 4, sampleSteps: 10}
		u := &nets[i].unet
		u.NormEps, u.AttentionHeadDim, u.AddAttention, u.DownsamplePadding, u.FlipSinToCos = 1e-5, 64, true, 1, true
	}
	return append(nets, usedNets()...)
}

// spec is the net's pre-training.
func (n benchNet) spec() *config.PretrainSpec {
	s := &config.PretrainSpec{
		Name: n.name, Seed: 1, UNet: n.unet, Codec: config.Codec{Unshuffle: n.unshuffle}, PrototypeChannel: n.prototype,
		Prediction: "v", Schedule: "cosine",
		Train: config.Train{
			Images: 1 << 20 * pretrainImages, Batch: pretrainImages, LearningRate: 1e-4, WeightDecay: 0.01, EMA: 0.999,
			ConditionMix: config.Mix{None: 0.15, Class: 0.85},
		},
	}
	if n.prototype {
		s.Train.ConditionMix = config.Mix{None: 0.15, Class: 0.25, Both: 0.25, Prototype: 0.35}
	}
	return s
}

// base is the net with random weights.
func (n benchNet) base() (*pretrained.Base, error) {
	return pretraining.Untrained(n.spec(), "", forecast.WorkData(n.image, workClassNames()), draws.New(draws.SeedKey(1, "bench")))
}

func workClassNames() []string {
	names := make([]string, workClasses)
	for i := range names {
		names[i] = fmt.Sprint(i)
	}
	return names
}

// All lists the whole steps that `dploda bench step` measures, each through
// the code that a run uses, on random public images and weights.
func All() []bench.Work {
	var works []bench.Work
	for _, n := range benchNets() {
		parsed, err := n.config()
		if err != nil {
			panic(err) // the configs above are right
		}
		for _, w := range []struct {
			kind string
			make func(benchNet, device.Device, int) (*device.Workload, error)
		}{{"finetune", finetuneWork}, {"pretrain", pretrainWork}, {"sample", sampleWork}} {
			works = append(works, bench.Work{
				Kind: w.kind, Net: n.name, Config: parsed,
				New: func(dev device.Device, threads int) (*device.Workload, error) { return w.make(n, dev, threads) },
			})
		}
	}
	for _, image := range []device.Shape{{C: 1, H: 28, W: 28}, {C: 3, H: 32, W: 32}} {
		works = append(works, bench.Work{
			Kind: "classifier", Net: fmt.Sprintf("dpdm@%d", image.H),
			New: func(dev device.Device, threads int) (*device.Workload, error) {
				return classifierWork(image, dev, threads)
			},
		})
	}
	return works
}

// MemoryNets are the networks whose memory is measured.
var MemoryNets = []string{"unet32@28", "demo"}

// Memory is a fine-tuning step of so many images on a network, of one copy
// each: copies take no memory.
func Memory(net string, images int) (bench.Work, error) {
	for _, n := range benchNets() {
		if n.name == net && images >= 1 && images <= forecast.WorkDataImages {
			return bench.Work{Kind: "finetune", Net: net, New: func(dev device.Device, threads int) (*device.Workload, error) {
				return newFinetuneStep(n, dev, threads, images, 1)
			}}, nil
		}
	}
	return bench.Work{}, fmt.Errorf("no network %q with 1 to %d images", net, forecast.WorkDataImages)
}

// config is the network as config.json has it.
func (n benchNet) config() (any, error) {
	b := pretrained.Base{Traits: pretrained.Traits{Image: [3]int{n.image.C, n.image.H, n.image.W}, Unshuffle: n.unshuffle, PrototypeChannel: n.prototype}}
	return pretraining.Network(n.unet, b.Codec().Grid(), b.PrototypeChannels(), workClasses+1)
}

// benchRun is a run on a net, as a config would resolve to.
func benchRun(n benchNet, copies int) (*runplan.Plan, error) {
	b, err := n.base()
	if err != nil {
		return nil, err
	}
	spec, err := specimen.Spec()
	if err != nil {
		return nil, err
	}
	spec.Data.Kind, spec.Data.ClassNames = config.KindIdx, workClassNames()
	spec.Adapter.Rank, spec.Adapter.Alpha = n.rank, float64(n.rank)
	spec.Finetune.Copies, spec.Finetune.TimeRange = copies, []float64{0, 1}
	spec.Sample.Steps = n.sampleSteps
	r, err := runplan.New(spec, b)
	if err != nil {
		return nil, err
	}
	r.Mechanisms[r.TrainerIndex], err = dpsgd.Mechanism(r.Training().Phase, spec, r.Dim(), 1)
	return r, err
}

// finetuneWork is a worker's part of a step: it takes the parameters and sums
// its examples' clipped gradients.
func finetuneWork(n benchNet, dev device.Device, threads int) (*device.Workload, error) {
	return newFinetuneStep(n, dev, threads, filled(finetuneImages, dev), n.copies)
}

func newFinetuneStep(n benchNet, dev device.Device, threads, images, copies int) (*device.Workload, error) {
	r, err := benchRun(n, copies)
	if err != nil {
		return nil, err
	}
	return forecast.FinetuneStep(r, forecast.WorkData(n.image, workClassNames()), dev, threads, images)
}

// pretrainWork is one step of a pre-training.
func pretrainWork(n benchNet, dev device.Device, threads int) (*device.Workload, error) {
	spec := n.spec()
	spec.Train.Batch = filled(pretrainImages, dev)
	return pretraining.Step(spec, forecast.WorkData(n.image, workClassNames()), dev, threads)
}

// sampleWork draws some images with adapters throughout.
func sampleWork(n benchNet, dev device.Device, threads int) (*device.Workload, error) {
	r, err := benchRun(n, 1)
	if err != nil {
		return nil, err
	}
	g, err := r.Untrained(dev, threads)
	if err != nil {
		return nil, err
	}
	return forecast.SampleStep(g, filled(sampleImages, dev))
}

func classifierWork(image device.Shape, dev device.Device, threads int) (*device.Workload, error) {
	c := classifier.DefaultConfig(workClasses, threads)
	c.Batch = classifierBatch
	return forecast.ClassifierStep(forecast.WorkData(image, workClassNames()), dev, c)
}
