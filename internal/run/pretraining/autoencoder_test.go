package pretraining

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gonum.org/v1/gonum/stat"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/watch"
	_ "github.com/dploda/dploda/internal/testkit/testtier" // collects less
	"github.com/dploda/dploda/model/pretrained"
)

const (
	tinyAutoencoder  = "autoencoder: {factor: 2, latent_channels: 2, channels: 8, crop: 16, crops: 1800, batch: 12, learning_rate: 4e-3}"
	tinyLatentConfig = `
name: tiny
data: {kind: drawn-surfaces, public: true, side: 16, train_images: 36, classes: 1}
` + tinyAutoencoder + `
unet: {sample_size: 4, block_out_channels: [8], down_block_types: [DownBlock2D], up_block_types: [UpBlock2D], norm_num_groups: 4, add_attention: false}
codec: {unshuffle: 2}
prototype_channel: true
train: {images: 32, batch: 8, ema: 0.9, warmup: 1}
grids: 0
`
)

func latentSpec(t *testing.T, changes ...string) *config.PretrainSpec {
	t.Helper()
	spec, err := config.ParsePretrain("tiny.yaml", []byte(strings.NewReplacer(changes...).Replace(tinyLatentConfig)), nil)
	if err != nil {
		t.Fatal(err)
	}
	return spec
}

// interrupting ends a training at a step of a stage, and keeps what it is told.
type interrupting struct {
	watch.Quiet
	stage  string
	step   int
	cancel func()
	notes  []string
}

func (o *interrupting) Note(text string) { o.notes = append(o.notes, text) }

func (o *interrupting) Progress(p watch.Progress) {
	if p.Stage == o.stage && p.Done == o.step {
		o.cancel()
	}
}

func latentBase(t *testing.T, spec *config.PretrainSpec, opts Options, obs watch.Observer) *pretrained.Base {
	t.Helper()
	if opts.Out == "" {
		opts.Out = t.TempDir()
	}
	if err := Run(t.Context(), spec, opts, obs); err != nil {
		t.Fatal(err)
	}
	b, err := pretrained.Load(opts.Out)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// meanGreyPSNR returns the PSNR of an autoencoder which gives each image's mean grey.
func meanGreyPSNR(t *testing.T, spec *config.PretrainSpec) float64 {
	data, _, err := Open(spec, "")
	if err != nil {
		t.Fatal(err)
	}
	variance := 0.0
	for i := range data.Len() {
		var levels []float64
		for _, v := range data.Image(i) {
			levels = append(levels, float64(v)/255)
		}
		variance += stat.PopVariance(levels, nil) / float64(data.Len())
	}
	return -10 * math.Log10(variance)
}

// TestALatentBase: one config trains the autoencoder and then the network. The bytes are the same
// after a stop in either, with other threads and with workers; and others can build on both.
func TestALatentBase(t *testing.T) {
	spec, told := latentSpec(t), &interrupting{}
	whole := latentBase(t, spec, Options{Threads: 1}, told)
	var weights, images int
	var psnr float64
	if _, err := fmt.Sscanf(told.notes[0], "the autoencoder of %d parameters gives %d of the images back with a PSNR of %f dB", &weights, &images, &psnr); err != nil || psnr < meanGreyPSNR(t, spec)+3 {
		t.Errorf("it has not learned: %q, %v; the mean grey has %.1f dB", told.notes, err, meanGreyPSNR(t, spec))
	}
	if c := whole.Layout(); c.InChannels != 10 || c.OutChannels != 8 || whole.Autoencoder.TrainedOn() != "tiny" || !disk.Exists(whole.Source, reconstructionsFile) {
		t.Errorf("a network of %d and %d channels on an autoencoder of %q", c.InChannels, c.OutChannels, whole.Autoencoder.TrainedOn())
	}

	opts := Options{Out: t.TempDir(), Threads: 2, Workers: 2}
	for _, o := range []*interrupting{{stage: stageAutoencoder, step: 7}, {stage: stagePretrain, step: 2}} {
		var ctx context.Context
		ctx, o.cancel = context.WithCancel(t.Context())
		if err := Run(ctx, spec, opts, o); !errors.Is(err, context.Canceled) {
			t.Fatalf("stopped in %s: %v", o.stage, err)
		}
		if err := Run(t.Context(), latentSpec(t, "crops: 1800", "crops: 40"), opts, watch.Quiet{}); err == nil || !strings.Contains(err.Error(), "another config") {
			t.Errorf("another config after a stop in %s: %v", o.stage, err)
		}
	}
	if again := latentBase(t, spec, opts, watch.Quiet{}); again.Hash != whole.Hash || again.Traits != whole.Traits {
		t.Error("another base after two stops")
	}
	if left, _ := os.ReadDir(filepath.Join(opts.Out, pretrained.AutoencoderFolder)); len(left) != 2 {
		t.Errorf("the autoencoder's folder holds %v", left)
	}

	from := latentBase(t, latentSpec(t, tinyAutoencoder, "autoencoder: {from: "+filepath.Join(whole.Source, pretrained.AutoencoderFolder)+"}"), Options{}, watch.Quiet{})
	if from.Hash != whole.Hash || from.Traits.Autoencoder != whole.Traits.Autoencoder {
		t.Error("another base on the finished autoencoder")
	}
	larger := latentBase(t, latentSpec(t, tinyAutoencoder, "start: "+whole.Source, "side: 16", "side: 24", "sample_size: 4", "sample_size: 6", "grids: 0", "grids: 1"), Options{}, watch.Quiet{})
	if larger.Traits.Autoencoder != whole.Traits.Autoencoder || larger.Traits.Image != [3]int{1, 24, 24} || !disk.Exists(larger.Source, "samples-4.png") {
		t.Errorf("begun from it: %+v", larger.Traits)
	}
}

// TestLatentConfigsAreRefusedBeforeAnyTraining, which may take an hour.
func TestLatentConfigsAreRefusedBeforeAnyTraining(t *testing.T) {
	for want, changes := range map[string][]string{
		"unet.sample_size is 8x8, but the images become 4x4": {"sample_size: 4", "sample_size: 8"},
		"multiples of 2":             {"side: 16", "side: 17"},
		"autoencoder.crop is 32":     {"crop: 16", "crop: 32"},
		"latents of 2x8x8 cannot be": {"unshuffle: 2", "unshuffle: 3"},
		"autoencoder.from: ":         {tinyAutoencoder, "autoencoder: {from: nowhere}"},
		"but the images become 2x2":  {tinyAutoencoder, "autoencoder: {from: ../../../model/autoencoder/testdata/kl}"},
	} {
		out := t.TempDir()
		if err := Run(t.Context(), latentSpec(t, changes...), Options{Out: out}, watch.Quiet{}); err == nil || !strings.Contains(err.Error(), want) || disk.Exists(out, pretrained.AutoencoderFolder) {
			t.Errorf("%q: %v, want %q", changes, err, want)
		}
	}
	if err := FitsCluster(latentSpec(t)); err == nil || !strings.Contains(err.Error(), "as start") {
		t.Errorf("on a cluster: %v", err)
	}
}
