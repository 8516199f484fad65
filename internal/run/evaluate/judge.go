package evaluate

import (
	"context"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/augment"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/encoder"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/pipeline/results"
)

// judge scores training sets by the classifiers that they make. No held-out
// real image chooses anything: the epoch is chosen on a part of the training set.
type judge struct {
	config classifier.Config // its network judges the rows beside ours
	test   dataset.Dataset   // real held-out images; nil for private data
	keep   *[]byte           // where classify leaves the classifier's file; nil: nowhere
}

// Config is the classifier's protocol as the run's config has it.
func Config(r *phase.Run, threads int) classifier.Config {
	e := r.Spec.Evaluate
	c := classifier.DefaultConfig(len(r.Classes), threads)
	c.Epochs, c.Batch, c.LR, c.Seed = e.Epochs, e.Batch, e.LearningRate, r.Spec.Seed
	c.HoldOut, c.Last, c.Replicas = e.HoldOut, e.Choose == config.ChooseLast, e.Replicas
	if len(e.Classifiers) > 0 {
		c.Network = classifier.Network(e.Classifiers[0])
	}
	c.Augment, c.LabelSmoothing = augment.Affine{}, e.LabelSmoothing
	if e.Augment {
		c.Augment, c.AugmentSkip = augment.Digits(), e.AugmentSkip
	}
	return c
}

// classify trains a network on the synthetic images and says how it does on those
// of them that it did not see and, where the data are public, on real ones.
func (j *judge) classify(ctx context.Context, network classifier.Network, images dataset.Dataset) (*results.Classifier, error) {
	c := j.config
	c.Network = network
	trained, err := j.train(ctx, images, c)
	if err != nil {
		return nil, err
	}
	if j.keep != nil {
		if *j.keep, err = trained.Encode(); err != nil {
			return nil, err
		}
	}
	names := images.Classes()
	r := &results.Classifier{
		Name: string(network), Network: network.Describe(), Parameters: trained.Parameters(),
		Epochs: c.Epochs, ChosenEpoch: trained.Epoch, TrainedImages: images.Len() - len(trained.HeldOut),
	}
	if r.Fit, err = measureFit(ctx, trained, images); err != nil {
		return nil, err
	}
	if len(trained.HeldOut) > 0 {
		heldOut := Subset{images, trained.HeldOut}
		predicted, err := trained.Predict(ctx, heldOut)
		if err != nil {
			return nil, err
		}
		r.HeldOut = section.NewScores(heldOut, predicted, names)
	}
	if j.test != nil {
		predicted, err := trained.Predict(ctx, j.test)
		if err != nil {
			return nil, err
		}
		r.Test = section.NewScores(j.test, predicted, names)
	}
	return r, nil
}

// score is the accuracy on the real held-out images of a classifier trained on images. If mapped,
// their classes are public ones, and each counts as the private one that it serves best: chosen
// with the held-out labels in sight, so that the figure flatters.
func (j *judge) score(ctx context.Context, images dataset.Dataset, mapped bool) (accuracy float64, err error) {
	c := j.config
	c.Enough = flawless
	trained, err := j.train(ctx, images, c)
	if err != nil {
		return 0, err
	}
	predicted, err := trained.Predict(ctx, j.test)
	if err != nil {
		return 0, err
	}
	if !mapped {
		return classifier.Accuracy(j.test, predicted), nil
	}
	_, accuracy = classifier.BestMapping(classifier.Confusion(j.test, predicted, len(images.Classes()), len(j.test.Classes())))
	return accuracy, nil
}

// flawless held-out images end the training of a row beside ours: its error is then under 1 %
// with a confidence of 95 %, and more epochs would tell the same.
const flawless = 300

func (j *judge) train(ctx context.Context, images dataset.Dataset, c classifier.Config) (*classifier.Classifier, error) {
	c.Classes = len(images.Classes())
	return classifier.Train(ctx, nil, images, c) // c.Pool computes
}

// Plain is a set's pixels and labels, without its soft labels or its files.
type Plain struct{ dataset.Dataset }

// First is the first n examples of d, or all.
func First(d dataset.Dataset, n int) dataset.Dataset {
	return Subset{d, encoder.All(d)[:min(n, d.Len())]}
}

// Spread is n examples of d, or all, from everywhere in it and always the same ones:
// the images of a folder lie class by class.
func Spread(d dataset.Dataset, n int) dataset.Dataset {
	if n >= d.Len() {
		return d
	}
	order := draws.New(draws.SeedKey(0, "real images")).Stream(0, 0, draws.Shuffle).Perm(d.Len())
	return Subset{d, order[:n]}
}

// Subset is the examples of a data set with the given indices.
type Subset struct {
	dataset.Dataset
	IDs []int
}

func (c Subset) Len() int            { return len(c.IDs) }
func (c Subset) Image(i int) []uint8 { return c.Dataset.Image(c.IDs[i]) }
func (c Subset) Label(i int) int     { return c.Dataset.Label(c.IDs[i]) }
func (c Subset) Probabilities(i int) []float32 {
	return dataset.Probabilities(c.Dataset, c.IDs[i])
}
