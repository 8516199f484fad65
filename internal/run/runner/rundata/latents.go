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
// It encodes all images before the first step. If a worker encoded an image when a step first needed it, the steps'
// times would reveal which images had been sampled before.
type Encoding struct {
	*runplan.Plan
	Device   device.Device
	Threads  int
	Kept     dataset.Kept
	Folder   string // of the images
	Progress func(done, of int)
}

// Latents returns the images' latents, or nil if the network sees pixels.
func (e Encoding) Latents(ctx context.Context, images dataset.Dataset) (*autoencoder.Latents, error) {
	a := e.Base.Autoencoder
	if a == nil {
		return nil, nil
	}
	encoder, err := a.Encoder(e.Device, e.Threads, e.Base.Codec().Image)
	if err != nil {
		return nil, err
	}
	how := "latents"
	if a.Untiled {
		how = "untiled latents"
	}
	const groupsEach = 4 // groups of lanes that each thread encodes between two barriers
	values, err := e.Kept.Derive(e.Folder, images, dataset.Derivation{
		// The name keys the cache. It has all that a latent's bits depend on, because an example's integers must not
		// depend on which worker of a device type gets it, nor on what that worker has cached.
		Name: fmt.Sprintf("%s by autoencoder %s on %s, contributions %d", how, a.Hash, e.Device.Kind(), task.Version),
		Size: encoder.Shape.Len(), AtOnce: groupsEach * encoder.Streams() * e.Device.Lanes(), Progress: e.Progress,
		Compute: func(ids []int) ([][]float32, error) { return encoder.Encode(ctx, images, ids) },
	})
	return &autoencoder.Latents{Shape: encoder.Shape, Values: values}, err
}
