package runner

import (
	"context"
	"fmt"
	"math"
	"runtime"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/nn/autoencoder"
	"github.com/dploda/dploda/internal/runplan"
	"github.com/dploda/dploda/internal/storage/rundir"
	"github.com/dploda/dploda/internal/task"
)

// encoding computes the latents of a run's images.
//
// It takes all of them before the first step. If a worker computed one when a step first asked for
// it, the steps' times would tell which images had been sampled before.
type encoding struct {
	*runplan.Plan
	dev      device.Device
	threads  int
	kept     dataset.Kept
	folder   string // of the images
	progress func(done, of int)
}

// latents are those of the images; nil where the network sees pixels.
func (e encoding) latents(ctx context.Context, images dataset.Dataset) (*autoencoder.Latents, error) {
	a := e.Base.Autoencoder
	if a == nil {
		return nil, nil
	}
	encoder, err := a.Encoder(e.dev, e.threads, e.Base.Codec().Image)
	if err != nil {
		return nil, err
	}
	const groupsEach = 4 // of lanes, for each thread between two waits for one another
	values, err := e.kept.Derive(e.folder, images, dataset.Derivation{
		// The shares of a step are cut by the workers' speeds: an example's integers must not depend on
		// which worker of a kind it goes to, nor on what that one has kept.
		Name: fmt.Sprintf("latents by autoencoder %s on %s, contributions %d", a.Hash, e.dev.Kind(), task.Version),
		Size: encoder.Shape.Len(), AtOnce: groupsEach * encoder.Streams() * e.dev.Lanes(), Progress: e.progress,
		Compute: func(ids []int) ([][]float32, error) { return encoder.Encode(ctx, images, ids) },
	})
	return &autoencoder.Latents{Shape: encoder.Shape, Values: values}, err
}

// trained says of a run on latents that its workers need none any longer.
func (r *run) trained() bool {
	return r.Base.Autoencoder != nil && r.folder.Done(rundir.StageFinetune)
}

// encodeImages computes the latents once, on all cores, for this machine's workers: those in this
// process share them, and others find them kept. A cluster's workers compute their own.
func (r *run) encodeImages(ctx context.Context) error {
	kept := KeptIn(r.keepsIn())
	if r.Base.Autoencoder == nil || r.opts.Replica != nil || r.Spec.Workers.Processes && kept.Folder == "" {
		return nil
	}
	folder, err := inputs.Folder(r.Spec.Data, r.opts.Data)
	if err != nil {
		return err
	}
	// A run that the ledger refuses is to hear that now, not after hours.
	c, err := r.openCoordinator(ctx, nil)
	if err != nil {
		return err
	}
	c.Close()
	r.obs.Stage("compute the images' latents")
	latents, err := encoding{r.Plan, r.dev, runtime.NumCPU(), kept, folder, r.opts.Read}.latents(ctx, r.train)
	if !r.Spec.Workers.Processes {
		r.latents = latents
	}
	return err
}

// tryAutoencoder takes public images to their latents and one of these back, so that an autoencoder
// that fails, or a device without room for it, is known before the budget is spent.
func (r *run) tryAutoencoder(ctx context.Context, public dataset.Dataset) (*autoencoder.Latents, error) {
	latents, err := encoding{Plan: r.Plan, dev: r.dev, threads: 1}.latents(ctx, public)
	if latents == nil || err != nil {
		return nil, err
	}
	for _, z := range latents.Values {
		if slices.ContainsFunc(z, func(v float32) bool { return math.IsNaN(float64(v - v)) }) {
			return nil, fmt.Errorf("the probe found that the autoencoder of base %s makes latents that are no numbers: its weights are damaged; nothing private was touched", r.Base.Source)
		}
	}
	decoder, err := r.Base.Autoencoder.Decoder(r.dev, 1, r.Base.Codec().Image)
	if err == nil {
		err = decoder.Decode(ctx, latents.Values[:1], func(int, []uint8) {})
	}
	if err != nil {
		return nil, fmt.Errorf("the probe could not decode an image of base %s, and nothing private was touched: %w", r.Base.Source, err)
	}
	return latents, nil
}
