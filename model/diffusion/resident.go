package diffusion

import (
	"context"
	"fmt"
	"math"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/system/watch"
)

// noiseSeed draws the seed of a [device.Noise].
func noiseSeed(s *draws.Stream) [4]uint32 {
	first, second := s.Uint64(), s.Uint64()
	return [4]uint32{uint32(first), uint32(first >> 32), uint32(second), uint32(second >> 32)}
}

// staysOnDevice reports whether images like r's can stay on a GPU from step to step. They cannot if a Guide changes them
// on the host, if each step needs two networks, or if guidance must blank their further channels. Nor can a step use the
// estimate of the step before, if the other network has made that.
func (g *group) staysOnDevice(r Request) bool {
	if _, resident := g.adapted.(device.Resident); !resident || r.Guide != nil {
		return false
	}
	if g.s.Guidance != 0 && (g.s.Autoguidance && g.base != nil || g.d.PrototypeChannels > 0) {
		return false
	}
	for i, s := range g.lanes[0].steps {
		if i > 0 && s.FromLast != 0 && g.network(i, r) != g.network(i-1, r) {
			return false
		}
	}
	return true
}

// denoiseOnDevice takes all steps of the lanes. The images visit the host only where the network changes. The noise of
// the steps is the device's, so a sampler that adds noise draws other images than denoiseOnHost, of the same distribution.
func (g *group) denoiseOnDevice(ctx context.Context, requests []Request) error {
	steps := len(g.lanes[0].steps)
	for from, to := 0, 0; from < steps; from = to {
		stream := g.network(from, requests[0])
		for to < steps && g.network(to, requests[0]) == stream {
			to++
		}
		if err := g.stepsOnDevice(ctx, stream.(device.Resident), from, to, requests); err != nil {
			return err
		}
	}
	return nil
}

// stepsOnDevice uploads the lanes' images, takes some steps with one network, and downloads the images.
func (g *group) stepsOnDevice(ctx context.Context, stream device.Resident, from, to int, requests []Request) error {
	n := g.s.Codec.Grid().Len()
	err := g.eachLane(len(requests), func(_ *loader, i int) error {
		x := g.lanes[i].x
		clear(x[n:])
		copy(x[n:], requests[i].Prototype)
		return stream.SetInput(SampleInput, i, x)
	})
	for step := from; err == nil && step < to; step++ {
		if err = watch.Pulse(ctx); err == nil {
			err = g.evaluateOnDevice(stream, step, requests, true)
		}
		if err == nil && g.s.Guidance != 0 {
			err = g.evaluateOnDevice(stream, step, requests, false)
		}
	}
	if err != nil {
		return err
	}
	return g.eachLane(len(requests), func(_ *loader, i int) error {
		x := g.lanes[i].x[:n]
		err := stream.Output(OutputName, i, x)
		if err == nil && !kernel.Clamp(x, math.MaxFloat32) {
			err = fmt.Errorf("the network's prediction %w", ErrNotNumbers)
		}
		return err
	})
}

// evaluateOnDevice runs the network with the requests' classes or with none. A step's last evaluation moves the images.
func (g *group) evaluateOnDevice(stream device.Resident, step int, requests []Request, conditional bool) error {
	moves := make([]device.DenoisingStep, len(requests))
	for i, r := range requests {
		s, class := g.lanes[i].steps[step], g.d.NoLabel
		if conditional {
			class = r.Class
		}
		if err := g.setConditions(stream, i, s.Timestep, class); err != nil {
			return err
		}
		m := device.DenoisingStep{Limit: g.limit(), FromX: s.FromX, FromClean: s.FromClean, FromLast: s.FromLast}
		m.CleanFromX, m.CleanFromPrediction = g.s.Prediction.cleanWeights(g.s.Tables.Signal[s.Timestep], g.s.Tables.Noise[s.Timestep])
		if g.s.Guidance != 0 {
			m.Conditional, m.Guidance = conditional, 1+g.s.Guidance
		}
		if s.Noise != 0 {
			seed := noiseSeed(g.draws.Open(&g.loaders[0].stream, r.Index, uint16(step), draws.Step))
			m.Noise = device.Noise{Seed: seed, Signal: 1, Noise: s.Noise, Count: int32(g.s.Codec.Grid().Len())}
		}
		moves[i] = m
	}
	if err := stream.Run(); err != nil {
		return err
	}
	return stream.Denoise(SampleInput, OutputName, moves)
}
