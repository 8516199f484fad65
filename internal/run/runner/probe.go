package runner

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/run/pretraining/denoise"
	"github.com/dploda/dploda/internal/run/runner/rundata"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/model/autoencoder"
)

// probeExamples is the number of random public images of a probe's step.
const probeExamples = 16

// probe takes two noiseless steps on public random images, with the same task that the workers run. It catches adapters
// that would never train, and a device that keeps state from one step to the next:
//
//   - Every trainable tensor must get a gradient by the second step. (An up-projection starts at zero, so its
//     down-projection has no gradient in the first.)
//   - The first step, taken again from the same weights, must give the same integers.
//
// It allocates as much memory as a worker of this process, so that a device without room is found before the ledger
// admits the run.
func probe(ctx context.Context, r *runplan.Plan, dev device.Device, threads int) error {
	if err := denoise.CheckAssumed(ctx, r.Base, dev, threads); err != nil {
		return err
	}
	images := runplan.RandomImages(r.Base.Codec().Image, r.Classes, probeExamples)
	w := r.PublicWorker(images, dev, threads)
	var err error
	if w.Latents, err = tryAutoencoder(ctx, r, dev, images); err != nil {
		return err
	}
	finest := *r // a grid with headroom could round a small gradient to zero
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
		return fmt.Errorf("the probe found that the frozen base changes on device %s, or that its steps are not "+
			"reproducible; nothing private was touched", dev.Kind())
	}
	list, err := r.Network.List()
	if err != nil {
		return err
	}
	return checkProbe(list, first, second, dev)
}

// probeStep is how far the probe moves each weight, whatever optimizer and
// learning rate the run has.
const probeStep = 0.03

// downhill returns the weights after a step of one size against the gradient's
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
	// Softmax over one key is 1 whatever the scores, as in a network that halves its input down to one pixel.
	oneKey := slices.ContainsFunc(list.Ops, func(op device.Op) bool {
		a, ok := op.(*device.Attention)
		return ok && list.Shapes[a.K].H*list.Shapes[a.K].W == 1
	})
	for _, p := range list.Params() {
		if oneKey && (strings.Contains(p.Name, ".to_q.") || strings.Contains(p.Name, ".to_k.")) {
			continue
		}
		// A bias on all keys moves all of a query's scores alike, which softmax
		// does not see: its gradient is zero on any sound device.
		if !p.Trainable || strings.HasSuffix(p.Name, ".to_k.bias") {
			continue
		}
		from, to := p.Offset, p.Offset+p.Len()
		if !slices.ContainsFunc(first[from:to], moves) && !slices.ContainsFunc(second[from:to], moves) {
			return fmt.Errorf("the probe found that %s gets no gradient on device %s: it would never train; nothing "+
				"private was touched", p.Name, dev.Kind())
		}
	}
	return nil
}

// tryAutoencoder encodes public images and decodes one of the latents, so that a damaged autoencoder, or a device
// without room for it, is found before the budget is spent.
func tryAutoencoder(
	ctx context.Context, r *runplan.Plan, dev device.Device, public dataset.Dataset,
) (*autoencoder.Latents, error) {
	latents, err := rundata.Encoding{Plan: r, Device: dev, Threads: 1}.Latents(ctx, public)
	if latents == nil || err != nil {
		return nil, err
	}
	for _, z := range latents.Values {
		if slices.ContainsFunc(z, func(v float32) bool { return math.IsNaN(float64(v - v)) }) {
			return nil, fmt.Errorf("the probe found that the autoencoder of base %s makes latents that are no numbers: "+
				"its weights are damaged; nothing private was touched", r.Base.Source)
		}
	}
	decoder, err := r.Base.Autoencoder.Decoder(dev, 1, r.Base.Codec().Image)
	if err == nil {
		err = decoder.Decode(ctx, latents.Values[:1], func(int, []uint8) {})
	}
	if err != nil {
		return nil, fmt.Errorf("the probe could not decode an image of base %s, and nothing private was touched: %w",
			r.Base.Source, err)
	}
	return latents, nil
}
