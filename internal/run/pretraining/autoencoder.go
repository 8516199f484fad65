package pretraining

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/optim"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/batch"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/model/autoencoder"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/pretrained"
)

const (
	stageAutoencoder = "autoencoder"
	// reconstructionsFile shows public images beside what the autoencoder makes of them.
	reconstructionsFile = "reconstructions.png"
)

// provideAutoencoder returns the one that the config's section asks for, nil without one. One that is
// trained goes into the base's folder at once, where a pre-training that was interrupted finds it.
func provideAutoencoder(ctx context.Context, spec *config.PretrainSpec, opts Options, dev device.Device, data dataset.Dataset, obs watch.Observer) (*autoencoder.Autoencoder, error) {
	if spec.Autoencoder == nil {
		return nil, nil
	}
	folder := autoencoderFolder(spec, opts)
	if spec.Autoencoder.From != "" {
		a, err := autoencoder.Load(folder)
		if err != nil {
			return nil, fmt.Errorf("autoencoder.from: %w", err)
		}
		return a, nil
	}
	if disk.Exists(folder, denoiser.ConfigFile) {
		a, err := autoencoder.Load(folder)
		if err == nil && a.Origin.ConfigHash != spec.Hash() {
			err = fmt.Errorf("%s was trained by another config: choose another --out; to use it all the same, name it there as autoencoder.from", folder)
		}
		return a, err
	}
	t, err := newAutoencoderTrainer(spec, data, dev, opts.Threads)
	if err != nil {
		return nil, err
	}
	return t.carryOut(ctx, folder, obs)
}

func autoencoderFolder(spec *config.PretrainSpec, opts Options) string {
	if from := spec.Autoencoder.From; from != "" {
		return disk.Find(from, spec.Data.Beside)
	}
	return filepath.Join(opts.Out, pretrained.AutoencoderFolder)
}

// autoencoderTrainer trains an autoencoder on crops of public images.
type autoencoderTrainer struct {
	descent
	training *autoencoder.Training
	origin   autoencoder.Origin
	data     dataset.Dataset
	draws    *draws.Draws
}

// Of an autoencoder's training. Its weights settle as the rate falls, so their average is a short one.
const (
	autoencoderEMA    = 0.98
	autoencoderBeta2  = 0.99
	autoencoderWarmUp = 30 // the first part in so many of the steps
)

// newAutoencoderTrainer also refuses a config whose network would not fit the trained autoencoder.
func newAutoencoderTrainer(spec *config.PretrainSpec, data dataset.Dataset, dev device.Device, threads int) (*autoencoderTrainer, error) {
	s, shape := spec.Autoencoder, shapeOf(data)
	if s.Crop > min(shape.H, shape.W) {
		return nil, fmt.Errorf("autoencoder.crop is %d, and the images have %dx%d pixels: take a smaller one", s.Crop, shape.H, shape.W)
	}
	training, err := autoencoder.NewTraining(autoencoder.Small(shape.C, s.Factor, s.LatentChannels, s.Channels), s.Crop, s.Batch)
	if err != nil {
		return nil, err
	}
	t := &autoencoderTrainer{
		training: training, origin: autoencoder.Origin{PublicData: spec.Name, ConfigHash: spec.Hash()},
		data: data, draws: draws.New(draws.SeedKey(spec.Seed, "autoencoder")),
	}
	t.descent = descent{
		objective: t, stage: stageAutoencoder, hash: spec.Hash(), images: numbered(make([]byte, 32), data),
		batch: s.Batch, weights: training.Initial(t.draws), exponent: firstExponent,
	}
	untrained, err := training.Autoencoder(t.weights, t.origin)
	if err != nil {
		return nil, err
	}
	if _, err := (given{coder: untrained}).untrained(spec, data, t.draws); err != nil {
		return nil, err
	}
	steps := max(1, s.Crops/s.Batch)
	if t.rates, err = (optim.Schedule{Shape: optim.Cosine, Peak: s.LearningRate, WarmUp: steps / autoencoderWarmUp, Steps: steps}).Table(); err != nil {
		return nil, err
	}
	adam := optim.DefaultAdam()
	adam.Beta2 = autoencoderBeta2
	if err := t.allocate(adam, nil, autoencoderEMA); err != nil {
		return nil, err
	}
	if err := t.compileList(training.List, dev, threads); err != nil {
		return nil, err
	}
	return t, training.Prepare(t.executable)
}

func shapeOf(data dataset.Dataset) device.Shape {
	c, h, w := data.Shape()
	return device.Shape{C: c, H: h, W: w}
}

func (t *autoencoderTrainer) loader(step int) (batch.Load, batch.Idle) {
	return func(stream device.Stream, lane, j int) error {
		s := t.draws.Stream(uint64(step)*uint64(t.batch)+uint64(j), 0, draws.Augment)
		return t.training.Load(stream, lane, t.data.Image(s.Intn(t.data.Len())), shapeOf(t.data), s)
	}, t.training.Idle
}

func (t *autoencoderTrainer) picture(context.Context, string, int) error { return nil }

// standardizedOn is how many images tell the mean and the variance of the latents.
const standardizedOn = 512

// carryOut trains, or goes on with it, and saves the autoencoder in the folder.
func (t *autoencoderTrainer) carryOut(ctx context.Context, folder string, obs watch.Observer) (*autoencoder.Autoencoder, error) {
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return nil, err
	}
	if err := disk.RemovePartial(folder); err != nil {
		return nil, err
	}
	begin, err := t.resume(folder, obs)
	if err != nil {
		return nil, err
	}
	if err := t.train(ctx, begin, folder, obs); err != nil {
		return nil, err
	}
	a, err := t.training.Autoencoder(t.average.Average(), t.origin)
	if err != nil {
		return nil, err
	}
	latents, err := encode(ctx, a, t.data, evenly(t.data, min(standardizedOn, t.data.Len())), t.dev, t.threads)
	if err != nil {
		return nil, t.ended(ctx, err, filepath.Join(folder, pretrainState), len(t.rates))
	}
	if a, err = a.Standardized(latents); err != nil {
		return nil, fmt.Errorf("the autoencoder gives all images one latent: lower autoencoder.learning_rate, and choose another --out (%w)", err)
	}
	if err := a.Save(folder); err != nil {
		return nil, err
	}
	return a, os.RemoveAll(filepath.Join(folder, pretrainState))
}

func encode(ctx context.Context, a *autoencoder.Autoencoder, data dataset.Dataset, ids []int, dev device.Device, threads int) ([][]float32, error) {
	e, err := a.Encoder(dev, threads, shapeOf(data))
	if err != nil {
		return nil, err
	}
	return e.Encode(ctx, data, ids)
}

// encodeAll computes the latents of all images.
func (g given) encodeAll(ctx context.Context, a *autoencoder.Autoencoder, data dataset.Dataset) (*autoencoder.Latents, error) {
	shape, err := a.Config.Latent(shapeOf(data))
	if err != nil {
		return nil, err
	}
	all := evenly(data, data.Len())
	if g.obs != nil {
		g.obs.Stage(stageEncode)
		data = &watched{Dataset: data, obs: g.obs}
	}
	values, err := encode(ctx, a, data, all, g.dev, max(1, g.threads))
	return &autoencoder.Latents{Shape: shape, Values: values}, err
}

// FitsCluster refuses a pre-training that a cluster cannot carry out.
func FitsCluster(spec *config.PretrainSpec) error {
	if spec.Autoencoder != nil {
		return errors.New("a cluster gets an autoencoder only within a base: carry the config out with 'dploda pretrain' and few train.images, then submit it with that base as start in place of the section autoencoder")
	}
	return nil
}

// shownReconstructions is how many images the picture of an autoencoder has.
const shownReconstructions = 16

// showReconstructions draws what the autoencoder makes of some images into a folder, and tells how
// near that is: no image of a run will be sharper.
func (p *pretrainer) showReconstructions(ctx context.Context, folder string, obs watch.Observer) error {
	a, shape := p.base.Autoencoder, shapeOf(p.data)
	decoder, err := a.Decoder(p.dev, 1, shape)
	if err != nil {
		return err
	}
	n := min(shownReconstructions, p.data.Len())
	var originals, decoded []images.Image
	var latents [][]float32
	for _, at := range p.draws.Stream(math.MaxUint64, 0, draws.Shuffle).Perm(p.data.Len())[:n] {
		originals = append(originals, images.Image{C: shape.C, H: shape.H, W: shape.W, Pix: p.data.Image(at)})
		latents = append(latents, p.latents.Values[at])
	}
	squares := 0.0
	if err := decoder.Decode(ctx, latents, func(i int, image []uint8) {
		decoded = append(decoded, images.Image{C: shape.C, H: shape.H, W: shape.W, Pix: slices.Clone(image)})
		for k, v := range originals[i].Pix {
			squares += math.Pow(float64(image[k])-float64(v), 2)
		}
	}); err != nil {
		return err
	}
	psnr := 10 * math.Log10(255*255*float64(n*shape.Len())/squares)
	obs.Note(fmt.Sprintf("the autoencoder of %d parameters gives %d of the images back with a PSNR of %.1f dB: see %s", a.Parameters(), n, psnr, reconstructionsFile))
	const columns = 4
	return images.Grid{
		Title: p.base.Traits.PublicData + ": the autoencoder", RowLabels: make([]string, (n+columns-1)/columns), Scale: 2,
		Panels: []images.Panel{
			{Title: "public images", Rows: slices.Collect(slices.Chunk(originals, columns))},
			{Title: "decoded from their latents", Rows: slices.Collect(slices.Chunk(decoded, columns))},
		},
	}.Write(filepath.Join(folder, reconstructionsFile))
}
