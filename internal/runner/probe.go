package runner

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/runplan"
)

// Preflight returns the refusal, if any, that Run would give because of the training images. It
// makes no run folder and charges nothing. The error tells of private images: it is for their owner.
func Preflight(ctx context.Context, spec *config.RunSpec, opts RunOptions) error {
	resolved, err := runplan.ResolveAt(spec, cmp.Or(opts.Base, spec.Base))
	if err != nil {
		return err
	}
	r := &run{Plan: resolved, opts: opts, dev: choice.Current()}
	if err := r.openImages(); err != nil {
		return err
	}
	if err := cmp.Or(r.checkShape("images", r.train), r.checkUnits(), r.checkData()); err != nil {
		return err
	}
	return r.checkPhases(ctx)
}

// probeExamples is the number of random public images of a probe's step.
const probeExamples = 16

// probe takes two noiseless steps on public random images, on the device and
// through the very task that the workers run. Every trainable tensor must get
// a gradient by the second step (an up-projection starts at zero, and only
// then does its down-projection get one), and no frozen one may change: the
// first step, taken again from where it began, must give the same integers. It
// catches adapters that would never train, and a device that keeps a trace of
// the steps before. It takes the memory of a worker of this process, so that a device
// without room for one refuses the run before the ledger knows it.
func (r *run) probe(ctx context.Context) error {
	images := runplan.RandomImages(r.Base.Codec().Image, r.Classes, probeExamples)
	w := r.PublicWorker(images, r.dev, 1)
	var err error
	if w.Latents, err = r.tryAutoencoder(ctx, images); err != nil {
		return err
	}
	if r.opts.Replica == nil {
		w.Threads = runplan.Threads(r.Spec.Workers)
	}
	finest := *r.Plan // a grid with headroom could round a small gradient to zero
	finest.Mechanisms = r.Calibrated
	gradient, learner, err := finest.StartTraining(w)
	if err != nil {
		return err
	}
	ids := make([]uint32, probeExamples)
	for i := range ids {
		ids[i] = uint32(i)
	}
	step := func(n uint64, weights []float32) ([]int32, error) {
		sum := make([]int32, r.Training().Dim+1)
		learner.Weights = weights
		if err := gradient.SetParameters(learner.Parameters()); err != nil {
			return nil, err
		}
		err := gradient.Accumulate(ctx, n, draws.SeedKey(n, "probe"), ids, sum)
		return sum[:len(weights)], err
	}
	start := learner.Weights
	first, err := step(0, start)
	if err != nil {
		return err
	}
	second, err := step(1, downhill(start, first))
	if err != nil {
		return err
	}
	again, err := step(0, start)
	if err != nil {
		return err
	}
	if !slices.Equal(again, first) {
		return fmt.Errorf("the probe found that the frozen base changes on device %s, or that its steps are not reproducible; nothing private was touched", r.dev.Kind())
	}
	list, err := r.Network.List()
	if err != nil {
		return err
	}
	return checkProbe(list, first, second, r.dev)
}

// probeStep is how far the probe moves each weight, whatever optimizer and
// learning rate the run has.
const probeStep = 0.03

// downhill is the weights after a step of one size against the gradient's
// signs.
func downhill(weights []float32, gradient []int32) []float32 {
	out := slices.Clone(weights)
	for i, g := range gradient {
		out[i] -= probeStep * float32(cmp.Compare(g, 0))
	}
	return out
}

// checkProbe looks for a gradient in every trainable tensor.
func checkProbe(list *device.OpList, first, second []int32, dev device.Device) error {
	moves := func(v int32) bool { return v != 0 }
	for _, p := range list.Params() {
		// A bias on all keys moves all of a query's scores alike, which softmax
		// does not see: its gradient is zero on any sound device.
		if !p.Trainable || strings.HasSuffix(p.Name, ".to_k.bias") {
			continue
		}
		from, to := p.Offset, p.Offset+p.Len()
		if !slices.ContainsFunc(first[from:to], moves) && !slices.ContainsFunc(second[from:to], moves) {
			return fmt.Errorf("the probe found that %s gets no gradient on device %s: it would never train; nothing private was touched", p.Name, dev.Kind())
		}
	}
	return nil
}

// checkPhases refuses, before the ledger knows the run, what a phase cannot do on this machine,
// and public images that are not public.
func (r *run) checkPhases(ctx context.Context) error {
	images := runplan.RandomImages(r.Base.Codec().Image, r.Classes, probeExamples)
	for _, p := range r.Phases {
		if c, ok := p.(phase.Checker); ok {
			if err := c.Check(ctx, r.PublicWorker(images, r.dev, 1)); err != nil {
				return err
			}
		}
	}
	if err := r.checkHandedOut(); err != nil {
		return fmt.Errorf("the public images of base %s: %w", r.Base.Source, err)
	}
	return nil
}
