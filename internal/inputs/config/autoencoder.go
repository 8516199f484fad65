package config

import "slices"

// Autoencoder makes the base work on latents. Its autoencoder is trained first, on crops of
// the same public images, unless From names a finished one.
type Autoencoder struct {
	// From names a trained autoencoder: a folder as diffusers saves it, or hf:OWNER/NAME.
	From string `yaml:"from"`

	// Factor is the factor by which the encoder shrinks each side of an image.
	Factor int `yaml:"factor"`
	// LatentChannels is the number of channels of a latent.
	LatentChannels int `yaml:"latent_channels"`
	// Channels is the width of the autoencoder's network.
	Channels int `yaml:"channels"`
	// Crop is the side of a training crop, in pixels.
	Crop int `yaml:"crop"`
	// Crops is the total number of crops to train on.
	Crops int `yaml:"crops"`
	// Batch is the number of crops in a step.
	Batch int `yaml:"batch"`
	// LearningRate is the peak learning rate. It falls to 0 along a half cosine.
	LearningRate float64 `yaml:"learning_rate"`
}

// DefaultAutoencoder returns the defaults of the section autoencoder.
func DefaultAutoencoder() *Autoencoder {
	return &Autoencoder{Factor: 4, LatentChannels: 4, Channels: 32, Crop: 48, Crops: 100_000, Batch: 32, LearningRate: 2e-3}
}

func (a Autoencoder) check(c *checker) {
	finished := *DefaultAutoencoder()
	finished.From = a.From
	c.require("autoencoder.from", a.From == "" || a == finished, "names a finished autoencoder, and the section's other keys are for one that is trained: leave them out")
	c.require("autoencoder.factor", slices.Contains([]int{2, 4, 8, 16}, a.Factor), "must be 2, 4, 8 or 16, not %d", a.Factor)
	c.within("autoencoder.latent_channels", a.LatentChannels, 1, 64)
	c.within("autoencoder.channels", a.Channels, 1, 512)
	c.within("autoencoder.crop", a.Crop, 2, 256)
	c.require("autoencoder.crop", a.Crop%max(1, a.Factor) == 0, "must be a multiple of autoencoder.factor (%d), not %d", a.Factor, a.Crop)
	c.positive("autoencoder.crops", a.Crops, 100*maxImages)
	c.positive("autoencoder.batch", a.Batch, 1<<20)
	c.rate("autoencoder.learning_rate", a.LearningRate)
}
