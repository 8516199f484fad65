package pretraining

import (
	"context"
	"fmt"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/draws"
)

// newPretrainer returns the pretrainer of a config that needs nothing from elsewhere.
func newPretrainer(spec *config.PretrainSpec, data dataset.Dataset) (*pretrainer, error) {
	return given{start: spec.Start, dev: choice.Current()}.pretrainer(context.Background(), spec, data)
}

// tinyImages are n random 8x8 images of three classes.
func tinyImages(t testing.TB, n int, seed uint64) *dataset.Memory {
	t.Helper()
	return channeledImages(t, 1, n, seed)
}

// channeledImages is tinyImages of more channels than one.
func channeledImages(t testing.TB, channels, n int, seed uint64) *dataset.Memory {
	t.Helper()
	s := draws.New(draws.SeedKey(seed, "tiny images")).Stream(0, 0, draws.Noise)
	pixels, labels := make([]uint8, n*channels*64), make([]uint16, n)
	for i := range pixels {
		pixels[i] = uint8(s.Intn(256))
	}
	for i := range labels {
		labels[i] = uint16(i % 3)
	}
	d, err := dataset.NewMemory(channels, 8, 8, []string{"a", "b", "c"}, pixels, labels)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

const tinyPretrainConfig = `
name: tiny
data: {kind: idx, public: true}
unet:
  sample_size: 8
  block_out_channels: [8, 16]
  down_block_types: [DownBlock2D, DownBlock2D]
  up_block_types: [UpBlock2D, UpBlock2D]
  norm_num_groups: 4
  add_attention: false
prototype_channel: %t
train: {images: 48, batch: 8, ema: 0.9, warmup: 2, learning_rate: 1e-3}
`

// tinyPretrainer is the pre-training of an 8x8 network, six steps long.
func tinyPretrainer(t testing.TB, prototypes bool, threads int) *pretrainer {
	t.Helper()
	spec, err := config.ParsePretrain("tiny.yaml", fmt.Appendf(nil, tinyPretrainConfig, prototypes), nil)
	if err != nil {
		t.Fatal(err)
	}
	p, err := newPretrainer(spec, tinyImages(t, 30, 1))
	if err != nil {
		t.Fatal(err)
	}
	if err := p.prepareDescent(spec.Train); err != nil {
		t.Fatal(err)
	}
	if err := p.compile(choice.Current(), threads); err != nil {
		t.Fatal(err)
	}
	return p
}
