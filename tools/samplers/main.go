// Command samplers compares solvers and numbers of steps on a finished run of public images.
//
//	go run ./tools/samplers -run run/demo -features FILE dpm++:32 dpm++:6 ddim:6 ddpm:6
//
// Each setting draws the same requests from the same noise. A row has the Fréchet distance to
// real training images and to the first setting's images, and the accuracy on those real images
// of a CNN trained on the drawn ones. Test images are not read, so a setting may be chosen by it.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/model/classifier"
	"github.com/dploda/dploda/pipeline/inputs"
	"github.com/dploda/dploda/pipeline/sampling"
)

func main() {
	run := flag.String("run", "", "the run's folder")
	data := flag.String("data", "", "the folder of its images, unless they are drawn by code")
	features := flag.String("features", "", "a file of 'dploda features'")
	images := flag.Int("images", 3000, "to draw for each setting, and of the real ones")
	flag.Parse()
	s, err := open(*run, *data, *features, *images)
	if err == nil {
		err = s.table(context.Background(), flag.Args())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "samplers:", err)
		os.Exit(1)
	}
}

// study is what all rows have in common.
type study struct {
	generator *sampling.Generator
	features  *classifier.Features
	real      prefix
	others    []*classifier.Gaussian // of the real images, then of the first setting
}

type prefix struct {
	dataset.Dataset
	n int
}

func (p prefix) Len() int { return p.n }

func open(run, data, features string, images int) (*study, error) {
	spec, err := config.LoadRun(filepath.Join(run, "config.yaml"))
	if err != nil {
		return nil, err
	}
	if !spec.Data.Public {
		return nil, errors.New("the run's images are not declared public, and these figures are exact")
	}
	train, err := inputs.Train(spec.Data, data)
	if err != nil {
		return nil, err
	}
	s := &study{real: prefix{train, min(images, train.Len())}}
	content, err := os.ReadFile(features)
	if err != nil {
		return nil, err
	}
	if s.features, err = classifier.ParseFeatures(content); err != nil {
		return nil, err
	}
	if s.generator, err = sampling.Open(sampling.SharedFiles{Run: run}); err != nil {
		return nil, err
	}
	real, err := s.features.Gaussian(context.Background(), cpu.New(), runtime.NumCPU(), s.real)
	s.others = append(s.others, real)
	return s, err
}

func (s *study) table(ctx context.Context, settings []string) error {
	fmt.Println("sampler  steps  to real  to first  accuracy")
	for _, setting := range settings {
		if err := s.row(ctx, setting); err != nil {
			return fmt.Errorf("%s: %w", setting, err)
		}
	}
	return nil
}

// row prints the figures of a setting, SAMPLER:STEPS.
func (s *study) row(ctx context.Context, setting string) (err error) {
	sampler, steps, _ := strings.Cut(setting, ":")
	settings := &s.generator.Settings
	settings.Sampler, settings.Eta = sampler, 0
	if settings.Steps, err = strconv.Atoi(steps); err != nil {
		return err
	}
	if err := settings.Validate(); err != nil {
		return err
	}
	drawn, err := s.generator.Sample(ctx, s.real.n)
	if err != nil {
		return err
	}
	gaussian, err := s.features.Gaussian(ctx, cpu.New(), runtime.NumCPU(), drawn)
	if err != nil {
		return err
	}
	if len(s.others) == 1 {
		s.others = append(s.others, gaussian)
	}
	line := fmt.Sprintf("%-7s  %5d", sampler, settings.Steps)
	for _, other := range s.others {
		distance, err := classifier.Frechet(gaussian, other)
		if err != nil {
			return err
		}
		line += fmt.Sprintf("  %7.2f", distance)
	}
	trained, err := classifier.Train(ctx, cpu.New(), drawn, classifier.DefaultConfig(len(drawn.Classes()), runtime.NumCPU()))
	if err != nil {
		return err
	}
	predicted, err := trained.Predict(ctx, s.real)
	if err != nil {
		return err
	}
	fmt.Printf("%s  %7.1f %%\n", line, 100*classifier.Accuracy(s.real, predicted))
	return nil
}
