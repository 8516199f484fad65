package pretraining

import (
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/nn/batch"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/model/autoencoder"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/pretrained"
)

// pretrainer trains a denoising network.
type pretrainer struct {
	descent
	base        *pretrained.Base
	grids       int
	monitor     *monitor // nil: the base is not measured on the way
	data        dataset.Dataset
	latents     *autoencoder.Latents // of data; nil where the network sees pixels
	preparation *diffusion.Preparation
	time        [][]float32
	draws       *draws.Draws
	flow        *publicPrototypes // nil without a prototype channel

	examples []*diffusion.Example // by place in the batch
	channels [][]float32
	streams  []draws.Stream // scratch of each
}

func (p *pretrainer) source() task.Source { return task.Source{Data: p.data, Latents: p.latents} }

// compile allocates what the steps need.
func (p *pretrainer) compile(dev device.Device, threads int) error {
	list, err := task.PretrainList(p.base.Config)
	if err != nil {
		return err
	}
	if err := p.compileList(list, dev, threads); err != nil {
		return err
	}
	p.streams = make([]draws.Stream, p.batch)
	for range p.batch {
		p.examples = append(p.examples, p.preparation.NewExample())
		var channel []float32
		if p.flow != nil {
			channel = make([]float32, p.flow.pixels)
		}
		p.channels = append(p.channels, channel)
	}
	return nil
}

// loader puts step i's examples into lanes, weighted for the mean.
func (p *pretrainer) loader(i int) (batch.Load, batch.Idle) {
	weight := []float32{1 / float32(p.batch)}
	load := func(s device.Stream, lane, j int) error {
		e := p.examples[j]
		if err := p.prepare(e, &p.streams[j], p.channels[j], uint64(i)*uint64(p.batch)+uint64(j)); err != nil {
			return err
		}
		if err := s.SetInput(task.WeightInput, lane, weight); err != nil {
			return err
		}
		return task.LoadExample(s, lane, e, p.time)
	}
	idle := func(s device.Stream, lane int) error {
		return s.SetInput(task.WeightInput, lane, []float32{0})
	}
	return load, idle
}

// prepare makes the n-th training example of the run: a drawn image, its
// prototype, its noise and timestep.
func (p *pretrainer) prepare(e *diffusion.Example, s *draws.Stream, channel []float32, n uint64) error {
	at := p.draws.Open(s, n, 0, draws.Shuffle).Intn(p.data.Len())
	if p.flow != nil {
		p.flow.draw(channel, p.draws.Open(s, n, 0, draws.Prototype), at, p.data.Label(at))
	}
	return p.source().Prepare(p.preparation, e, p.draws, n, 0, at, channel)
}

// averaged is the base with the moving average as its weights.
func (p *pretrainer) averaged() (*pretrained.Base, error) {
	var tensors []safetensors.Tensor
	for _, q := range p.base.Parameters() {
		tensors = append(tensors, safetensors.Tensor{Name: q.Name, Dims: q.Dims, Data: make([]float32, q.Len())})
	}
	network, err := denoiser.FromTensors(p.base.Config, tensors)
	if err != nil {
		return nil, err
	}
	if err := network.SetFlat(p.average.Average()); err != nil {
		return nil, err
	}
	b := *p.base
	b.Base = network
	b.Hash, err = network.Hash()
	return &b, err
}
