// Command samplers compares ways to draw from a finished run of public images.
//
//	go run ./tools/samplers -run RUN -resnet FOLDER mixture frozen/ddpm:3 ddpm:3 dpm++:8
//
// A setting is SAMPLER:STEPS[:GUIDANCE]; mixture, for the samples that diffusion starts from; stored, for the
// run's own images; or real, for its training images.
// A prefix leaves a part out: frozen/ the adapters, unguided/ the guide, and noise/ the
// mixture. A row has the Fréchet distance to real images in the ResNet's features, and the accuracy on them of a
// CNN that is trained on the drawn ones as the run's was.
// The real ones are training images unless -test is given, so that a setting may be chosen by it.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/augment"
	"github.com/dploda/dploda/model/classifier"
	"github.com/dploda/dploda/model/draws"
	"github.com/dploda/dploda/model/encoder"
	"github.com/dploda/dploda/pipeline/inputs"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/pipeline/sampling"
)

var (
	run    = flag.String("run", "", "the run's folder")
	data   = flag.String("data", "", "the folder of its images, unless its config names it")
	resnet = flag.String("resnet", "", "the folder of a ResNet; without it there is no distance")
	images = flag.Int("images", 5000, "to draw for each setting")
	test   = flag.Bool("test", false, "measure on the held-out images")
)

// A distance is that of so many images on each side, scaled to this size.
const distanceImages, distanceSide = 2000, 64

func main() {
	flag.Parse()
	if err := table(context.Background(), flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "samplers:", err)
		os.Exit(1)
	}
}

// useDevice opens what DPLODA_DEVICE names.
func useDevice() error {
	c, err := choice.Parse(os.Getenv(choice.Variable))
	if err != nil {
		return err
	}
	d, err := c.Open()
	if err == nil {
		choice.Use(d)
	}
	return err
}

// spread is n images of a set, at a prime stride, since classes may come in blocks or in turn.
type spread struct {
	dataset.Dataset
	n int
}

func (s spread) at(i int) int        { return i * 104_729 % s.Dataset.Len() }
func (s spread) Len() int            { return min(s.n, s.Dataset.Len()) }
func (s spread) Image(i int) []uint8 { return s.Dataset.Image(s.at(i)) }
func (s spread) Label(i int) int     { return s.Dataset.Label(s.at(i)) }

func table(ctx context.Context, settings []string) error {
	if err := useDevice(); err != nil {
		return err
	}
	spec, err := config.LoadRun(filepath.Join(*run, "config.yaml"))
	if err != nil {
		return err
	}
	if !spec.Data.Public {
		return errors.New("the run's images are not declared public, and these figures are exact")
	}
	open := inputs.Train
	if *test {
		open = inputs.Test
	}
	real, err := open(spec.Data, *data)
	if err != nil {
		return err
	}
	s := &study{run: spec, real: spread{real, 10_000}}
	if *resnet != "" {
		if s.network, err = encoder.Load(*resnet, distanceSide); err != nil {
			return err
		}
	}
	fmt.Println("setting         distance  accuracy")
	for _, setting := range settings {
		if err := s.row(ctx, setting); err != nil {
			return fmt.Errorf("%s: %w", setting, err)
		}
	}
	return nil
}

// study is what all rows have in common.
type study struct {
	run      *config.RunSpec
	network  *encoder.Network
	real     dataset.Dataset
	gaussian *classifier.Gaussian // of real; nil before the first row
}

// withOnly returns a generator of g's network and one other file of the run.
func withOnly(g *sampling.Generator, recipe *results.Recipe, name string) (*sampling.Generator, error) {
	file, err := os.ReadFile(filepath.Join(*run, "share", name))
	if err != nil {
		return nil, err
	}
	g = &sampling.Generator{Base: g.Base, Adapter: g.Adapter, Times: g.Times, Classes: g.Classes, Settings: g.Settings, Key: g.Key, Threads: g.Threads, Device: g.Device}
	return g, g.Attach(recipe, map[string][]byte{name: file})
}

func generator(setting string) (*sampling.Generator, error) {
	g, err := sampling.Open(sampling.SharedFiles{Run: *run})
	if err != nil {
		return nil, err
	}
	recipe, err := results.ParseRecipe(g.Adapter.Sampling)
	if err != nil {
		return nil, err
	}
	prefix, setting := path.Split(setting)
	switch {
	case setting == "mixture" && recipe.Mixture != nil:
		recipe.Mixture.Noise = 0
		return withOnly(g, recipe, sampling.MixtureFile)
	case prefix == "unguided/":
		g, err = withOnly(g, recipe, sampling.MixtureFile)
	case prefix == "noise/":
		g, err = withOnly(g, recipe, "guide.safetensors")
	case prefix == "frozen/":
		g.Adapter, err = adapter.Start(g.Base.Base, adapter.Spec{Kind: adapter.None, Classes: len(g.Classes)}, draws.New(g.Key))
	case prefix != "":
		err = fmt.Errorf("there is no prefix %s", prefix)
	}
	if err != nil {
		return nil, err
	}
	sampler, steps, _ := strings.Cut(setting, ":")
	steps, guidance, _ := strings.Cut(steps, ":")
	g.Settings.Sampler, g.Settings.Eta = sampler, 0
	if g.Settings.Guidance, err = strconv.ParseFloat(cmp.Or(guidance, "0"), 64); err != nil {
		return nil, err
	}
	if g.Settings.Steps, err = strconv.Atoi(steps); err != nil {
		return nil, err
	}
	return g, g.Settings.Validate()
}

func (s *study) images(ctx context.Context, setting string) (dataset.Dataset, error) {
	if setting == "real" {
		train, err := inputs.Train(s.run.Data, *data)
		return spread{train, *images}, err
	}
	if setting == "stored" {
		return dataset.Source{Kind: dataset.KindNPZ, Folder: filepath.Join(*run, "share"), Classes: s.real.Classes()}.Open(dataset.Train)
	}
	g, err := generator(setting)
	if err != nil {
		return nil, err
	}
	return g.Sample(ctx, *images)
}

func (s *study) row(ctx context.Context, setting string) error {
	drawn, err := s.images(ctx, setting)
	if err != nil {
		return err
	}
	distance, err := s.distance(ctx, drawn)
	if err != nil {
		return err
	}
	c := classifier.DefaultConfig(len(drawn.Classes()), runtime.NumCPU())
	e := s.run.Evaluate
	c.Epochs, c.Batch, c.LR, c.Seed, c.AugmentSkip = e.Epochs, e.Batch, e.LearningRate, s.run.Seed, e.AugmentSkip
	c.HoldOut, c.Last, c.Replicas = e.HoldOut, e.Choose == config.ChooseLast, e.Replicas
	if !e.Augment {
		c.Augment = augment.Affine{}
	}
	trained, err := classifier.Train(ctx, choice.Current(), drawn, c)
	if err != nil {
		return err
	}
	predicted, err := trained.Predict(ctx, s.real)
	if err != nil {
		return err
	}
	fmt.Printf("%-14s  %8.1f  %6.1f %%\n", setting, distance, 100*classifier.Accuracy(s.real, predicted))
	return nil
}

func (s *study) distance(ctx context.Context, drawn dataset.Dataset) (float64, error) {
	if s.network == nil {
		return math.NaN(), nil
	}
	fit := func(d dataset.Dataset) (*classifier.Gaussian, error) {
		rows, err := s.network.Table(ctx, choice.Current(), runtime.NumCPU(), spread{d, distanceImages})
		if err != nil {
			return nil, err
		}
		return classifier.NewGaussian(rows), nil
	}
	own, err := fit(drawn)
	if err == nil && s.gaussian == nil {
		s.gaussian, err = fit(s.real)
	}
	if err != nil {
		return 0, err
	}
	return classifier.Frechet(own, s.gaussian)
}
