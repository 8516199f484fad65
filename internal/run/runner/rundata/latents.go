package rundata

import (
	"context"
	"fmt"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/model/autoencoder"
)

// Encoding computes the latents of a run's images.
//
// It takes all of them before the first step. If a worker computed one when a step first asked for
// it, the steps' times would tell which images had been sampled before.
type Encoding struct {
	*runplan.Plan
	Device   device.Device
	Threads  int
	Kept     dataset.Kept
	Folder   string // of the images
	Progress func(done, of int)
}

// Latents returns those of the images, or nil where the network sees pixels.
func (e Encoding) Latents(ctx context.Context, images dataset.Dataset) (*autoencoder.Latents, error) {
	a := e.Base.Autoencoder
	if a == nil {
		return nil, nil
	}
	encoder, err := a.Encoder(e.Device, e.Threads, e.Base.Codec().Image)
	if err != nil {
		return nil, err
	}
	const groupsEach = 4 // of lanes, for each thread between two waits for one another
	values, err := e.Kept.Derive(e.Folder, images, dataset.Derivation{
		// The shares of a step are cut by the workers' speeds: an example's integers must not depend on
		// which worker of a kind it goes to, nor on what that one has kept.
		Name: fmt.Sprintf("latents by autoencoder %s on %s, contributions %d", a.Hash, e.Device.Kind(), task.Version),
		Size: encoder.Shape.Len(), AtOnce: groupsEach * encoder.Streams() * e.Device.Lanes(), Progress: e.Progress,
		Compute: func(ids []int) ([][]float32, error) { return encoder.Encode(ctx, images, ids) },
	})
	return &autoencoder.Latents{Shape: encoder.Shape, Values: values}, err
}
