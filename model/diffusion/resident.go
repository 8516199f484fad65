package diffusion

import (
	"context"
	"fmt"
	"math"
	"slices"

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

// staysOnDevice reports whether images like r's can stay on a GPU through all steps. They cannot if a Guide
// changes them on the host, if they alternate between two networks, or if guidance must blank their further channels.
func (g *group) staysOnDevice(r Request) bool {
	_, resident := g.adapted.(device.Resident)
	guided := g.s.Guidance != 0
	usesBase := g.base != nil && (guided && g.s.Autoguidance ||
		r.Start == nil && slices.ContainsFunc(g.steps, func(s Step) bool { return !g.d.Times.Contains(s.Timestep) }))
	return resident && len(g.lanes[0].steps) > 0 && r.Guide == nil && !usesBase && (!guided || g.d.PrototypeChannels == 0)
}

// denoiseOnDevice uploads the lanes' images once, and downloads them after the last step. The noise of
// the steps is the device's, so a sampler that adds noise draws other images than denoiseOnHost, of the same distribution.
func (g *group) denoiseOnDevice(ctx context.Context, requests []Request) error {
	stream, n := g.adapted.(device.Resident), g.s.Codec.Grid().Len()
	err := g.eachLane(len(requests), func(_ *loader, i int) error {
		x := g.lanes[i].x
		clear(x[n:])
		copy(x[n:], requests[i].Prototype)
		return stream.SetInput(SampleInput, i, x)
	})
	for step := 0; err == nil && step < len(g.lanes[0].steps); step++ {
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
