package main

import (
	"context"
	"errors"
	"math"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/model/batch"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/draws"
	"github.com/dploda/dploda/pipeline/sampling"
)

// vary noises images to a share of the timesteps, and denoises them by DDIM (SDEdit: Meng et al.
// 2021, arXiv 2108.01073). The network must work on pixels, without prototypes.
func vary(ctx context.Context, g *sampling.Generator, images dataset.Dataset, share float64) (dataset.Dataset, error) {
	const steps = 4
	d, err := g.Compile()
	if err != nil {
		return nil, err
	}
	runner, err := batch.New(d.Denoiser.Adapted, g.Device, g.Threads)
	if err != nil {
		return nil, err
	}
	codec, tables, random := d.Sampler.Codec, d.Sampler.Tables, draws.New(g.Key)
	clean, noise, levels := make([][]float32, images.Len()), make([][]float32, images.Len()), make([]float32, codec.Size())
	for i := range clean {
		clean[i], noise[i] = make([]float32, codec.Size()), make([]float32, codec.Size())
		diffusion.Levels(levels, images.Image(i))
		codec.Unshuffle(clean[i], levels)
		random.Stream(uint64(i), 0, draws.Start).Normals(noise[i])
	}
	for step := steps; step > 0; step-- {
		t := int(share*float64(tables.Timesteps())) * step / steps
		signal, deviation := tables.Signal[t], tables.Noise[t]
		noised := func(i int) []float32 {
			x := make([]float32, codec.Size())
			for k := range x {
				x[k] = signal*clean[i][k] + deviation*noise[i][k]
			}
			return x
		}
		err := runner.Forward(ctx, images.Len(), func(s device.Stream, lane, i int) error {
			return errors.Join(
				s.SetInput(diffusion.SampleInput, lane, noised(i)), s.SetInput(diffusion.TimeInput, lane, d.Denoiser.Time[t]),
				s.SetIndex(diffusion.ClassIndex, lane, images.Label(i)),
			)
		}, func(s device.Stream, lane, i int) error {
			x, predicted := noised(i), make([]float32, codec.Size())
			err := s.Output(diffusion.OutputName, lane, predicted)
			d.Sampler.Prediction.Clean(clean[i], x, predicted, signal, deviation)
			d.Sampler.Prediction.Eps(noise[i], x, predicted, signal, deviation)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	varied := join(part{images, images.Len()})
	for i := range clean {
		codec.Shuffle(levels, clean[i])
		varied.images[i] = make([]uint8, len(levels))
		for k, v := range levels {
			varied.images[i][k] = uint8(math.Round(127.5 * (1 + float64(min(max(v, -1), 1)))))
		}
	}
	return varied, nil
}
