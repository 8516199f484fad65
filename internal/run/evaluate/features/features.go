// Package features makes and loads the networks in whose output Fréchet distances are taken.
package features

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/augment"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/nn/encoder"
	"github.com/dploda/dploda/internal/run/evaluate"
	"github.com/dploda/dploda/internal/run/pretraining"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/model/pretrained"
)

// Options are what the making of features takes besides a config.
type Options struct {
	Out     string // the file
	Data    string // takes the place of the config's folder
	State   string // the site's state folder, whose private images are refused; "" for none
	Epochs  int
	Threads int // 0: all cores
}

// Make trains a CNN on a pre-training's public images and writes the part
// before its last layer, in whose output runs take Fréchet distances.
func Make(ctx context.Context, spec *config.PretrainSpec, opts Options, obs watch.Observer) error {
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

// Network maps images to the features in which a Fréchet distance is taken. They are not whitened:
// of a ResNet's folder, they are what PyTorch computes.
type Network struct {
	*encoder.Network
	Name string // for people
	Hash string // of its file
}

// featuresFile is a features file's name beside a shipped base.
const featuresFile = "features.safetensors"

// Load reads a features file, by path or as builtin:NAME, or a ResNet's folder, and
// holds it against the base's images; nil for "".
func Load(source string, base *pretrained.Base) (*Network, error) {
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
	if i := base.Traits.Image; err == nil && f.Input != (device.Shape{C: i[0], H: i[1], W: i[2]}) {
		err = fmt.Errorf("the features are of images of %dx%dx%d and cannot take %dx%dx%d", f.Input.C, f.Input.H, f.Input.W, i[0], i[1], i[2])
	}
	if err != nil {
		return nil, fmt.Errorf("evaluate.features: %s: %w; make a file for these images with 'dploda features PRETRAINING.yaml --out FILE'", source, err)
	}
	return &Network{f, "a CNN trained on " + f.Name, fmt.Sprintf("%x", sha256.Sum256(content))}, nil
}

func resNetFeatures(folder string) (*Network, error) {
	n, err := encoder.Load(folder, encoder.DefaultSide)
	if err != nil {
		return nil, err
	}
	hash, err := encoder.WeightsHash(folder)
	return &Network{n, fmt.Sprintf("%s at %d pixels", n.Name, encoder.DefaultSide), hash}, err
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
