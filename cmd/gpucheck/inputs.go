package main

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/png"
	"math"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/unet"
)

// writeStripes writes n noisy training images and a tenth as many test images, striped across in one
// class and down in the other.
func writeStripes(folder string, n, side int) error {
	encoder := png.Encoder{CompressionLevel: png.NoCompression}
	for i := range n + n/10 {
		path := filepath.Join(folder, [2]string{"train", "test"}[i/n], [2]string{"across", "down"}[i%2], fmt.Sprintf("%d.png", i))
		m := image.NewRGBA(image.Rect(0, 0, side, side))
		for k, noise := range uniform(fmt.Sprint(i), len(m.Pix)) {
			at := [2]int{k / 4 / side, k / 4 % side}
			if m.Pix[k] = uint8(128 + 60*math.Sin(float64(at[i%2]+i)) + 30*float64(noise)); k%4 == 3 {
				m.Pix[k] = math.MaxUint8
			}
		}
		var file bytes.Buffer
		if err := errors.Join(encoder.Encode(&file, m), writeFile(path, file.Bytes())); err != nil {
			return err
		}
	}
	return nil
}

// writeTinyBase writes one of random weights, which is small enough for the emulation.
func writeTinyBase(folder string, side int) error {
	c := unet.Defaults()
	c.SampleHeight, c.SampleWidth, c.InChannels, c.OutChannels, c.NumClassEmbeds = side, side, 3, 3, 3
	c.BlockOutChannels, c.LayersPerBlock, c.NormNumGroups = []int{8}, 1, 4
	c.DownBlockTypes, c.UpBlockTypes = []string{"DownBlock2D"}, []string{"UpBlock2D"}
	base, err := denoiser.NewBase(c, draws.New(draws.SeedKey(1, "gpucheck")))
	if err != nil {
		return err
	}
	const traits = `{"format": 1, "image": [3, %d, %[1]d], "unshuffle": 1, "prediction_type": "v_prediction",
		"beta_schedule": "squaredcos_cap_v2", "num_train_timesteps": 1000, "public_data": "none"}`
	return errors.Join(base.Save(folder), writeFile(filepath.Join(folder, "dploda.json"), fmt.Appendf(nil, traits, side)))
}

func writeRandomEncoder(folder string) (err error) {
	for name, content := range vit.RandomFiles(1) {
		err = errors.Join(err, writeFile(filepath.Join(folder, name), content))
	}
	return err
}

func writeFile(path string, content []byte) error {
	return errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, 0o600))
}
