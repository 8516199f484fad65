// Command ablation tries what can be done with a teacher, each alone and some together, on a
// finished run of public images that chose public ones and distilled others.
//
//	go run ./tools/ablation -run RUN -data DIR -pretrain examples/pretrain-photographs.yaml -work FOLDER
//
// A row has the accuracies of the small CNN that is trained on a set with hard and with soft labels.
// They are measured on real training images: test images are not read, so a setting may be chosen
// by them. The bases and runs that the rows need are made in FOLDER, and found there again.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/model/classifier"
	"github.com/dploda/dploda/model/encoder"
	"github.com/dploda/dploda/model/teacher"
	"github.com/dploda/dploda/pipeline/inputs"
	"github.com/dploda/dploda/pipeline/sampling"
)

// study is what all rows have in common.
type study struct {
	run, data, pretrain, work string
	images, passes            int

	spec  *config.RunSpec
	ours  *sampling.Generator // the run's
	truth dataset.Dataset
}

func main() {
	var s study
	flag.StringVar(&s.run, "run", "", "the run's folder")
	flag.StringVar(&s.data, "data", "", "the folder of its images")
	flag.StringVar(&s.pretrain, "pretrain", "", "the config that made its base")
	flag.StringVar(&s.work, "work", "", "a folder for bases and runs")
	flag.IntVar(&s.images, "images", 5000, "of a row")
	flag.IntVar(&s.passes, "passes", 80_000, "how many images a classifier sees in all epochs")
	flag.Parse()
	err := s.open()
	if err == nil {
		err = s.table(context.Background())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "ablation:", err)
		os.Exit(1)
	}
}

func (s *study) open() (err error) {
	if s.spec, err = config.LoadRun(filepath.Join(s.run, "config.yaml")); err != nil {
		return err
	}
	if s.ours, err = sampling.Open(sampling.SharedFiles{Run: s.run}); err != nil {
		return err
	}
	if !s.spec.Data.Public || s.spec.Distill == nil || s.ours.Teaching.Knowledge == "" || s.work == "" {
		return errors.New("it takes -work, and a run on images declared public that distilled images and chose public ones")
	}
	train, err := inputs.Train(s.spec.Data, s.data)
	if err != nil {
		return err
	}
	const scored = 10_000
	s.truth = join(part{train, min(scored, train.Len())})
	return os.MkdirAll(s.work, 0o755)
}

// row prints the figures of a set.
func (s *study) row(ctx context.Context, name string, images dataset.Dataset) error {
	soft, err := s.labelled(ctx, images)
	if err != nil {
		return err
	}
	var accuracies [2]float64
	g, ctx := errgroup.WithContext(ctx)
	for i, set := range []dataset.Dataset{images, soft} {
		g.Go(func() error {
			c := classifier.DefaultConfig(len(set.Classes()), max(1, runtime.NumCPU()/2))
			c.Epochs, c.Batch, c.LR = max(1, s.passes/set.Len()), s.spec.Evaluate.Batch, s.spec.Evaluate.LearningRate
			trained, err := classifier.Train(ctx, s.ours.Device, set, c)
			if err != nil {
				return err
			}
			predicted, err := trained.Predict(ctx, s.truth)
			accuracies[i] = classifier.Accuracy(s.truth, predicted)
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	_, err = fmt.Printf("%-60s %6d  %4.1f  %4.1f\n", name, images.Len(), 100*accuracies[0], 100*accuracies[1])
	return err
}

// labelled has the soft labels of the run's teacher.
func (s *study) labelled(ctx context.Context, images dataset.Dataset) (dataset.Dataset, error) {
	t := s.ours.Teaching
	mapper, err := t.Encoder.On(s.ours.Device, runtime.NumCPU())
	if err != nil {
		return nil, err
	}
	features, err := mapper.Features(ctx, images, encoder.All(images))
	if err != nil {
		return nil, err
	}
	var labels []float32
	for i, f := range features {
		labels = append(labels, t.Teacher.Label(f, images.Label(i), t.Temperature, t.Trust)...)
	}
	teacher.Balance(labels, t.Teacher.Classes(), images.Label)
	return dataset.NewSoft(images, slices.Collect(slices.Chunk(labels, t.Teacher.Classes())))
}

// part is the first images of a set.
type part struct {
	dataset.Dataset
	n int
}

// joined is parts one after another.
type joined struct {
	dataset.Dataset // the first, for shape and classes
	images          [][]uint8
	labels          []int
}

func join(parts ...part) *joined {
	j := &joined{Dataset: parts[0]}
	for _, p := range parts {
		for i := range p.n {
			j.images, j.labels = append(j.images, p.Image(i)), append(j.labels, p.Label(i))
		}
	}
	return j
}

func (j *joined) Len() int            { return len(j.images) }
func (j *joined) Image(i int) []uint8 { return j.images[i] }
func (j *joined) Label(i int) int     { return j.labels[i] }
