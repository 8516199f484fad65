package evaluate

import (
	"context"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/pipeline/results"
)

// These bound a training that was lengthened.
const (
	mostFitSteps = 4000 // a third of that of a config from `init`
	// mostFitEpochs is for sets of a few batches: each epoch sends the whole network to a worker and back.
	mostFitEpochs = 500
)

// Longer returns the epochs of the next attempt at a classifier that does not fit its images yet.
// It is 0 if the classifier fits, if there is nothing to learn, or if twice the steps would be too many.
// An attempt begins anew, because the learning rate of the last one has fallen to zero.
func Longer(c *results.Classifier, images dataset.Dataset, batch int) (epochs int) {
	if !c.Underfits() || results.Inspect(images) != "" {
		return 0
	}
	perEpoch := (c.TrainedImages + batch - 1) / batch
	if epochs = min(4*c.Epochs, mostFitSteps/perEpoch, mostFitEpochs); epochs < 2*c.Epochs {
		return 0
	}
	return epochs
}

// lengthened keeps the last epoch, which fits best, and uses one replica, as more lose accuracy in so few steps.
func lengthened(c classifier.Config, epochs int) classifier.Config {
	c.Epochs, c.Last, c.Replicas = epochs, true, 1
	return c
}

// Fit trains a classifier in c.Pool until it fits the images, as a run does before its score.
func Fit(ctx context.Context, images dataset.Dataset, c classifier.Config) (*Result, error) {
	result := new(Result)
	for j := (judge{config: c, keep: &result.File}); ; {
		var err error
		if result.Report, err = j.classify(ctx, c.Network, images); err != nil {
			return nil, err
		}
		epochs := Longer(result.Report, images, c.Batch)
		if epochs == 0 {
			return result, nil
		}
		j.config = lengthened(c, epochs)
	}
}

// fitImages is on how many of its training images a classifier's fit is measured.
const fitImages = 1000

// measureFit is the accuracy on images that the classifier was trained on.
func measureFit(ctx context.Context, trained *classifier.Classifier, images dataset.Dataset) (*float64, error) {
	heldOut, seen := map[int]bool{}, Subset{Dataset: images}
	for _, i := range trained.HeldOut {
		heldOut[i] = true
	}
	for i := range images.Len() {
		if !heldOut[i] {
			seen.IDs = append(seen.IDs, i)
		}
	}
	some := Spread(seen, fitImages)
	predicted, err := trained.Predict(ctx, some)
	if err != nil {
		return nil, err
	}
	for i, p := range predicted {
		// A soft label, which is what it learns, may favour another class than the hard one.
		if soft := dataset.Probabilities(some, i); soft != nil && soft[p] > soft[some.Label(i)] {
			predicted[i] = some.Label(i)
		}
	}
	return new(classifier.Accuracy(some, predicted)), nil
}
