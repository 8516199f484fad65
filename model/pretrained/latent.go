package pretrained

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/nn/diffusers"
	"github.com/dploda/dploda/model/autoencoder"
	"github.com/dploda/dploda/model/denoiser"
)

// AutoencoderFolder lies in the folder of a base that dploda saves, if its network works on latents.
const AutoencoderFolder = "vae"

// latentFormat is the Traits.Format of a base with an autoencoder. Versions that know no latents refuse it.
const latentFormat = 2

// UseAutoencoder makes the base one whose network works on this autoencoder's latents.
func (b *Base) UseAutoencoder(a *autoencoder.Autoencoder) error {
	if _, err := a.Config.Latent(b.image()); err != nil {
		return err
	}
	b.Autoencoder, b.Traits.Autoencoder, b.Traits.Format = a, a.Hash, latentFormat
	return nil
}

func (b *Base) image() device.Shape {
	i := b.Traits.Image
	return device.Shape{C: i[0], H: i[1], W: i[2]}
}

// loadAutoencoder reads the one that dploda.json names by its hash or, in a pipeline made elsewhere,
// the one beside the network, from which the size of the images follows.
func (b *Base) loadAutoencoder(place location) error {
	named := b.Traits.Autoencoder
	switch {
	case place.coder == "" && named == "", place.traits && named == "":
		return nil
	case place.coder == "":
		return fmt.Errorf("base %s works on an autoencoder's latents, and %s is missing: copy the base's whole folder",
			b.Source, filepath.Join(place.network, AutoencoderFolder, denoiser.ConfigFile))
	}
	read := autoencoder.Load
	if place.configsOnly {
		read = autoencoder.LoadConfig
	}
	a, err := read(place.coder)
	if err != nil {
		return fmt.Errorf("base %s works on the latents of an autoencoder that cannot be used: %w", b.Source, err)
	}
	// Runs on the other bases of diffusers have always had tiles, and keep their bytes.
	prompted := b.Layout().PromptWidth > 0
	a.Untiled = a.Untiled || prompted
	if !place.traits {
		f := a.Config.Factor()
		if prompted {
			if err := b.limitSize(f); err != nil {
				return err
			}
			b.correctSize(place.network, a.Config)
		}
		b.Traits.Image = [3]int{a.Config.ImageChannels, f * b.Layout().Height, f * b.Layout().Width}
	} else if a.Hash != named {
		return fmt.Errorf("%s is not the autoencoder on whose latents base %s was trained (sha256 %.12s…): bring that one back", place.coder, b.Source, named)
	}
	if err := b.UseAutoencoder(a); err != nil {
		return fmt.Errorf("base %s: %w", b.Source, err)
	}
	if latent := b.Codec().Latent; !place.traits && latent.C != b.Layout().OutChannels {
		return fmt.Errorf("base %s: its network predicts %d channels, and the latents of %s have %d: they do not belong together", b.Source, b.Layout().OutChannels, place.coder, latent.C)
	}
	return nil
}

// limitSize gives a text-to-image network the largest size that an autoencoder takes, if its own is larger,
// as the 768 pixels of Stable Diffusion 2.1 are. factor is the autoencoder's.
func (b *Base) limitSize(factor int) error {
	l := b.Layout()
	most := autoencoder.MaxSide / factor / l.SideMultiple * l.SideMultiple
	if max(l.Height, l.Width) <= most {
		return nil
	}
	height, width := min(l.Height, most), min(l.Width, most)
	b.Config = b.Config.Resized(height, width)
	b.Notes = append(b.Notes, fmt.Sprintf("the base is for images of %dx%d pixels, and dploda draws at most %dx%d with it", factor*l.Height, factor*l.Width, factor*height, factor*width))
	return b.Config.Validate()
}

// earlyVersion matches the releases of diffusers before 0.9, whose conversions of Stable Diffusion state half its size.
var earlyVersion = regexp.MustCompile(`^0\.[0-8](\D|$)`)

// correctSize notes the size that StableDiffusionPipeline gives such a network.
func (b *Base) correctSize(network string, c autoencoder.Config) {
	const latents = 64
	var stated struct {
		Version string `json:"_diffusers_version"`
		Size    int    `json:"sample_size"`
	}
	content, _ := diffusers.ReadConfig(filepath.Join(network, denoiser.ConfigFile)) // it has just been read
	if json.Unmarshal(content, &stated) == nil && earlyVersion.MatchString(stated.Version) && stated.Size < latents {
		side := min(latents*c.Factor(), autoencoder.MaxSide)
		b.usual = []int{c.ImageChannels, side, side}
		b.Notes = append(b.Notes, fmt.Sprintf("the base is an early conversion whose sample_size is too small: it is for images of %dx%d pixels", side, side))
	}
}
