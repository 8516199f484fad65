package sampling

import (
	"context"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/results"
)

// CheckFile is what ExportCheck writes, all float32: sample [n, channels,
// height, width], timestep [n], label [n] where the network has classes, and
// prediction; of a run, and of a base with an autoencoder, also the images that it samples from given noise.
const CheckFile = "check.safetensors"

// checkExamples is how many inputs a check has.
const checkExamples = 4

// checkSteps is the number of steps of the check's sampler, DDIM without fresh noise.
const checkSteps = 10

// writeBaseCheck writes what the base predicts and, where that is latents, the images that it samples
// from given noise.
func writeBaseCheck(b *pretrained.Base, folder string) error {
	c := newCheck(b, nil, diffusion.Range{From: 0, To: b.Traits.Timesteps})
	if err := c.predict(b, nil); err != nil {
		return err
	}
	tensors := c.tensors(b.Layout())
	if b.Autoencoder != nil {
		images, err := sampled(&sampler.Generator{
			Base: b, Classes: make([]string, max(1, b.PublicClasses())), Settings: config.Sample{Sampler: "ddim", Steps: checkSteps},
			Key: draws.SeedKey(1, "check"), Threads: 1, Device: deviceFor(nil),
		})
		if err != nil {
			return err
		}
		tensors = append(tensors, images...)
	}
	return safetensors.Write(filepath.Join(folder, CheckFile), tensors, nil)
}

// writeCheck writes what the network predicts at timesteps where the adapter is
// on, and the images that it samples from given noise.
func (m *sharedModel) writeCheck(folder string) error {
	c := newCheck(m.base, m.adapter, m.Times())
	if err := c.predict(m.base, m.adapter); err != nil {
		return err
	}
	settings := config.Sample{Sampler: "ddim", Steps: checkSteps, Guidance: m.Sample.Guidance, Autoguidance: m.Sample.Autoguidance}
	g, err := m.generator(&results.Sampled{Classes: m.Classes, Turn: m.Classes, Sample: settings}, deviceFor(m.adapter), 1)
	if err != nil {
		return err
	}
	// Steering amplifies rounding errors, so the check ends with what the network draws.
	g.Base = g.Base.Thumbnails()
	g.Chain = slices.DeleteFunc(slices.Clone(g.Chain), func(link sampler.Link) bool {
		_, steers := link.(sampler.Steerer)
		return steers
	})
	images, err := sampled(g)
	if err != nil {
		return err
	}
	return safetensors.Write(filepath.Join(folder, CheckFile), append(c.tensors(m.base.Layout()), images...), nil)
}

// sampled is a generator's first images: noise [n, channels, height, width]
// in the network's grid, class [n], images [n, channels, height, width] as bytes, 0 to 255,
// and what its links gave them.
func sampled(g *sampler.Generator) ([]safetensors.Tensor, error) {
	images, err := g.Sample(context.Background(), checkExamples)
	if err != nil {
		return nil, err
	}
	d, err := g.Compile()
	if err != nil {
		return nil, err
	}
	codec := g.Base.Codec()
	grid, size := codec.Grid(), codec.Grid().Len()
	noise, class := make([]float32, checkExamples*size), make([]float32, checkExamples)
	pixels := make([]float32, checkExamples*codec.Size())
	random := draws.New(g.Key)
	requests := d.Requests(slices.Collect(sampler.Range(0, checkExamples)))
	for i, r := range requests {
		random.Stream(r.Index, 0, draws.Start).Normals(noise[i*size : (i+1)*size])
		class[i] = float32(r.Class)
		for p, b := range images.Image(i) {
			pixels[i*codec.Size()+p] = float32(b)
		}
	}
	tensors := []safetensors.Tensor{
		{Name: "noise", Dims: []int{checkExamples, grid.C, grid.H, grid.W}, Data: noise},
		{Name: "class", Dims: []int{checkExamples}, Data: class},
		{Name: "images", Dims: []int{checkExamples, codec.Image.C, codec.Image.H, codec.Image.W}, Data: pixels},
	}
	for _, link := range sampler.Links[sampler.Tracer](g) {
		tensors = append(tensors, link.Trace(d, requests)...)
	}
	return tensors, nil
}

// checkBatch is a batch of inputs in diffusers' order, and predictions.
type checkBatch struct {
	sample, prediction []float32
	timestep           []float32
	label              []float32 // nil where the network has no classes
}

func newCheck(b *pretrained.Base, a *adapter.Adapter, times diffusion.Range) *checkBatch {
	l := b.Layout()
	rows := l.ClassRows
	if a != nil && a.Spec.Classes > 0 {
		rows = a.Spec.Classes + 1
	}
	size := l.InChannels * l.Height * l.Width
	c := &checkBatch{sample: make([]float32, checkExamples*size)}
	random := draws.New(draws.SeedKey(1, "check"))
	for i := range checkExamples {
		random.Stream(uint64(i), 0, draws.Noise).Normals(c.sample[i*size : (i+1)*size])
		c.timestep = append(c.timestep, float32(times.From+i*max(times.To-times.From-1, 0)/(checkExamples-1)))
		if rows > 0 {
			c.label = append(c.label, float32((rows-1+i)%rows)) // "no label" first
		}
	}
	return c
}

// predict fills in the predictions of a base with an adapter, nil for none.
func (c *checkBatch) predict(b *pretrained.Base, a *adapter.Adapter) error {
	exe, err := (&sampler.Generator{Base: b, Adapter: a, Device: deviceFor(a)}).Network()
	if err != nil {
		return err
	}
	stream, err := exe.NewStream()
	if err != nil {
		return err
	}
	table := b.Config.TimeTable(b.Traits.Timesteps)
	n, size := len(c.timestep), len(c.sample)/len(c.timestep)
	for i := range n {
		if err := stream.SetInput(diffusion.SampleInput, i, c.sample[i*size:(i+1)*size]); err != nil {
			return err
		}
		if err := stream.SetInput(diffusion.TimeInput, i, table[int(c.timestep[i])]); err != nil {
			return err
		}
		if c.label != nil {
			if err := stream.SetIndex(diffusion.ClassIndex, i, int(c.label[i])); err != nil {
				return err
			}
		}
	}
	if err := stream.Run(); err != nil {
		return err
	}
	l := b.Layout()
	out := l.OutChannels * l.Height * l.Width
	c.prediction = make([]float32, n*out)
	for i := range n {
		if err := stream.Output(diffusion.OutputName, i, c.prediction[i*out:(i+1)*out]); err != nil {
			return err
		}
	}
	return nil
}

// tensors are the batch as check.safetensors has it.
func (c *checkBatch) tensors(l denoiser.Layout) []safetensors.Tensor {
	n := len(c.timestep)
	tensors := []safetensors.Tensor{
		{Name: "sample", Dims: []int{n, l.InChannels, l.Height, l.Width}, Data: c.sample},
		{Name: "timestep", Dims: []int{n}, Data: c.timestep},
		{Name: "prediction", Dims: []int{n, l.OutChannels, l.Height, l.Width}, Data: c.prediction},
	}
	if c.label != nil {
		tensors = append(tensors, safetensors.Tensor{Name: "label", Dims: []int{n}, Data: c.label})
	}
	return tensors
}
