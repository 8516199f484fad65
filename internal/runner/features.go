package runner

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime"

	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/evaluate"
	"github.com/dploda/dploda/internal/nn/augment"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/nn/encoder"
	"github.com/dploda/dploda/internal/pretraining"
	"github.com/dploda/dploda/internal/storage/disk"
	"github.com/dploda/dploda/internal/watch"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/results"
)

// FeaturesOptions are what the making of features takes besides a config.
type FeaturesOptions struct {
	Out     string // the file
	Data    string // takes the place of the config's folder
	State   string // the site's state folder, whose private images are refused; "" for none
	Epochs  int
	Threads int // 0: all cores
}

// MakeFeatures trains a CNN on a pre-training's public images and writes the part
// before its last layer, in whose output runs take Fréchet distances.
func MakeFeatures(ctx context.Context, spec *config.PretrainSpec, opts FeaturesOptions, obs watch.Observer) error {
	if _, err := os.Stat(opts.Out); err == nil {
		return fmt.Errorf("%s is there already; choose another --out", opts.Out)
	}
	obs.Stage("read the public images")
	data, err := pretraining.OpenBeside(opts.State, spec, opts.Data, obs)
	if err != nil {
		return err
	}
	channels, height, width := data.Shape()
	if err := classifier.CheckFeatures(device.Shape{C: channels, H: height, W: width}); err != nil {
		return err
	}
	if opts.Threads < 1 {
		opts.Threads = runtime.NumCPU()
	}
	c := classifier.DefaultConfig(len(data.Classes()), opts.Threads)
	c.Epochs, c.Augment, c.HoldOut, c.Seed = opts.Epochs, augment.Affine{}, 0.1, spec.Seed
	obs.Stage("train a classifier on the public images")
	c.Observe = func(done, total int) {
		obs.Progress(watch.Progress{Stage: "classifier", Done: done, Total: total, Unit: "steps"})
	}
	trained, err := classifier.Train(ctx, choice.Current(), data, c)
	if err != nil {
		return err
	}
	heldOut := evaluate.Subset{Dataset: data, IDs: trained.HeldOut}
	predicted, err := trained.Predict(ctx, heldOut)
	if err != nil {
		return err
	}
	obs.Note(fmt.Sprintf("epoch %d classifies %.1f %% of %d held-out public images rightly", trained.Epoch, 100*classifier.Accuracy(heldOut, predicted), heldOut.Len()))
	return trained.SaveFeatures(opts.Out, spec.Name)
}

// features are those in which a Fréchet distance is taken.
type features struct {
	name       string // for people
	hash       string // of their file
	dimensions int
	gaussian   func(ctx context.Context, dev device.Device, threads int, images classifier.Images) (*classifier.Gaussian, error)
}

// featuresFile is a features file's name beside a shipped base.
const featuresFile = "features.safetensors"

// loadFeatures reads a features file, by path or as builtin:NAME, or a ResNet's folder, and
// holds it against the base's images; nil for "".
func loadFeatures(source string, base *pretrained.Base) (*features, error) {
	if source == "" {
		return nil, nil
	}
	if info, err := os.Stat(source); err == nil && info.IsDir() {
		f, err := resNetFeatures(source)
		if err != nil {
			return nil, fmt.Errorf("evaluate.features: %w", err)
		}
		return f, nil
	}
	content, err := readFeatures(source)
	if err != nil {
		return nil, fmt.Errorf("evaluate.features: %w", err)
	}
	f, err := classifier.ParseFeatures(content)
	i := base.Traits.Image
	if err == nil {
		err = f.Fits(device.Shape{C: i[0], H: i[1], W: i[2]})
	}
	if err != nil {
		return nil, fmt.Errorf("evaluate.features: %s: %w; make a file for these images with 'dploda features CONFIG --out FILE'", source, err)
	}
	sum := sha256.Sum256(content)
	return &features{"a CNN trained on " + f.PublicData, hex.EncodeToString(sum[:]), f.Dimensions(), f.Gaussian}, nil
}

// resNetFeatures are the pooled ones, not whitened: what PyTorch computes of the same folder.
func resNetFeatures(folder string) (*features, error) {
	n, err := encoder.Load(folder, encoder.DefaultSide)
	if err != nil {
		return nil, err
	}
	hash, err := encoder.WeightsHash(folder)
	return &features{
		name: fmt.Sprintf("%s at %d pixels", n.Name, encoder.DefaultSide), hash: hash, dimensions: n.Width(),
		gaussian: func(ctx context.Context, dev device.Device, threads int, images classifier.Images) (*classifier.Gaussian, error) {
			rows, err := n.Table(ctx, dev, threads, images)
			if err != nil {
				return nil, err
			}
			return classifier.NewGaussian(rows), nil
		},
	}, err
}

func readFeatures(source string) ([]byte, error) {
	if !pretrained.IsBuiltin(source) {
		return disk.ReadAtMost(source, classifier.MaxFeatures)
	}
	content, err := pretrained.ReadBuiltin(source, featuresFile)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrInvalid) {
		return nil, fmt.Errorf("no features are shipped with %s; give a file by 'dploda features'", source)
	}
	return content, err
}

// tryFeatures takes the distance of two held-out images from themselves: what cannot be
// compared is to be known before a run spends its budget.
func (r *run) tryFeatures(ctx context.Context) error {
	if r.features == nil {
		return nil
	}
	for _, set := range []struct {
		what string
		n    int
	}{{"held-out", r.test.Len()}, {"training", r.train.Len()}, {"synthetic", r.Spec.Sample.Images}} {
		if set.n < 2 {
			return fmt.Errorf("evaluate.features: a Fréchet distance needs at least two %s images, not %d; leave evaluate.features out, or give more", set.what, set.n)
		}
	}
	g, err := r.features.gaussian(ctx, r.dev, 1, evaluate.First(r.test, 2))
	if err == nil {
		_, err = classifier.Frechet(g, g)
	}
	if err != nil {
		return fmt.Errorf("evaluate.features: %s: %w", r.Spec.Evaluate.Features, err)
	}
	return nil
}

// frechet compares the synthetic images with real held-out ones, and as many real
// training images with the same; nil without features.
func (r *run) frechet(ctx context.Context) (*results.Frechet, error) {
	if r.features == nil {
		return nil, nil
	}
	training := evaluate.Spread(r.train, r.synthetic.Len())
	report := &results.Frechet{
		SyntheticImages: r.synthetic.Len(), RealImages: r.test.Len(), TrainingImages: training.Len(),
		Features: r.features.name, FeaturesHash: r.features.hash, Dimensions: r.features.dimensions,
	}
	var fitted [3]*classifier.Gaussian
	for i, images := range []classifier.Images{r.test, r.synthetic, training} {
		var err error
		if fitted[i], err = r.features.gaussian(ctx, r.dev, runtime.NumCPU(), images); err != nil {
			return nil, err
		}
	}
	var err error
	if report.Distance, err = classifier.Frechet(fitted[0], fitted[1]); err != nil {
		return nil, err
	}
	report.RealDistance, err = classifier.Frechet(fitted[0], fitted[2])
	return report, err
}
