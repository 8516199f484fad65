package forecast

import (
	"context"
	"fmt"
	"iter"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/run/evaluate"
	"github.com/dploda/dploda/internal/run/runplan"
)

// WorkDataImages is the size of WorkData.
const WorkDataImages = 4096

// WorkData are WorkDataImages random images, of which large ones repeat.
func WorkData(image device.Shape, classes []string) dataset.Dataset {
	const mostBytes = 1 << 24
	n, ids := min(WorkDataImages, max(1, mostBytes/image.Len())), make([]int, WorkDataImages)
	for i := range ids {
		ids[i] = i % n
	}
	return evaluate.Subset{Dataset: runplan.RandomImages(image, classes, n), IDs: ids}
}

// FinetuneStep is a worker's part of a step on the first images of data.
func FinetuneStep(r *runplan.Plan, data dataset.Dataset, dev device.Device, threads, images int) (*device.Workload, error) {
	t, learner, err := r.StartTraining(r.PublicWorker(data, dev, threads))
	if err != nil {
		return nil, err
	}
	state, sum := learner.Parameters(), phase.Step(t, r.Training(), images)
	return &device.Workload{Images: images, Run: func(ctx context.Context) error {
		if err := t.SetParameters(state); err != nil {
			return err
		}
		return sum.Run(ctx)
	}}, nil
}

// SampleStep draws n images, or latents, and forgets them.
func SampleStep(g *sampler.Generator, n int) (*device.Workload, error) {
	d, err := g.Compile()
	if err != nil {
		return nil, err
	}
	d.Sampler.Decoder = undecoded{}
	return &device.Workload{Images: n, Run: func(ctx context.Context) error {
		return d.Draw(ctx, sampler.Range(0, n), func(int, []uint8) error { return nil })
	}}, nil
}

// ClassifierStep is one step of a classifier's training, which is taken apart at
// its own report of each step.
func ClassifierStep(data dataset.Dataset, dev device.Device, c classifier.Config) (*device.Workload, error) {
	c.Epochs, c.Replicas = 1<<8, 1
	data = repeated{data, 1 << 6} // or each step would end an epoch, which costs more
	next, stop := iter.Pull(func(yield func(error) bool) {
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		c.Observe = func(int, int) {
			if ctx.Err() == nil && !yield(nil) {
				cancel()
			}
		}
		if _, err := classifier.Train(ctx, dev, data, c); ctx.Err() == nil {
			yield(err)
		}
	})
	return &device.Workload{Images: c.Batch, Close: stop, Run: func(ctx context.Context) error {
		err, ok := next()
		if !ok {
			return fmt.Errorf("the classifier's training has ended")
		}
		return err
	}}, nil
}

// repeated is a data set so many times over.
type repeated struct {
	dataset.Dataset
	times int
}

func (r repeated) Len() int            { return r.times * r.Dataset.Len() }
func (r repeated) Image(i int) []uint8 { return r.Dataset.Image(i / r.times) }
func (r repeated) Label(i int) int     { return r.Dataset.Label(i / r.times) }

// undecoded stands for a decoder where the network alone is measured.
type undecoded struct{}

func (undecoded) Decode(context.Context, [][]float32, func(int, []uint8)) error { return nil }
