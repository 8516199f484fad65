package evaluate

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/parts"
	"github.com/dploda/dploda/pipeline/results"
)

// Inputs are the images of an evaluation.
type Inputs struct {
	Run  *phase.Run
	Sets map[string]dataset.Dataset // drawn ones, by name
	Real dataset.Dataset            // the run's own
	Test dataset.Dataset            // nil unless the data are declared public
}

// RealImages names the run's own images as a training set, on data declared public only.
const RealImages = "real"

// How a training is scored.
const (
	ScoreReport = "report" // a results.Classifier
	ScorePlain  = "plain"  // the accuracy on the real held-out images
	ScoreMapped = "mapped" // the same with the best mapping of public classes
)

// Training is one classifier of an evaluation.
type Training struct {
	Set     string `json:"set"`
	First   int    `json:"first"` // so many images of it at most
	Network string `json:"network,omitempty"`
	Score   string `json:"score"`
	Hard    bool   `json:"hard,omitempty"`   // without the set's soft labels
	Keep    bool   `json:"keep,omitempty"`   // the result has the classifier's file
	Epochs  int    `json:"epochs,omitempty"` // from Longer; 0: the config's
}

// JSON names the training, and its images, to a worker.
func (t Training) JSON() []byte {
	b, _ := json.Marshal(t) // plain values: cannot fail
	return b
}

// Result is what comes of a training.
type Result struct {
	Report   *results.Classifier `json:"report,omitempty"`
	Accuracy float64             `json:"accuracy"`
	File     []byte              `json:"file,omitempty"`
}

// checkpointEvery, with the round under way, is what a training loses when its process is killed.
const checkpointEvery = 15 * time.Second

// Resume carries a training out in c.Pool, from where the store has it.
func (in *Inputs) Resume(ctx context.Context, store *parts.Store, what Training, c classifier.Config) (*Result, error) {
	name, err := in.fingerprint(what)
	if err != nil {
		return nil, err
	}
	var saved struct {
		Progress []byte  `json:"progress,omitempty"`
		Result   *Result `json:"result,omitempty"`
	}
	content, err := store.Load(ctx, name)
	if content != nil {
		err = json.Unmarshal(content, &saved)
	}
	if err != nil || saved.Result != nil {
		return saved.Result, err
	}
	save := func(progress []byte) error {
		saved.Progress = progress
		content, err := json.Marshal(saved)
		if err != nil {
			return err
		}
		return store.Save(ctx, name, content)
	}
	c.Resume, c.Checkpoint, c.CheckpointEvery = saved.Progress, save, checkpointEvery
	if saved.Result, err = in.train(ctx, what, c); err != nil {
		return nil, err
	}
	return saved.Result, save(nil)
}

// fingerprint names a training and its images. The run folder fixes the other settings.
func (in *Inputs) fingerprint(what Training) (string, error) {
	images, err := in.images(what)
	if err != nil {
		return "", err
	}
	h := sha256.New()
	for i := range images.Len() {
		h.Write(images.Image(i))
	}
	err = json.NewEncoder(h).Encode(what)
	return hex.EncodeToString(h.Sum(nil)[:16]), err
}

func (in *Inputs) train(ctx context.Context, what Training, c classifier.Config) (*Result, error) {
	images, err := in.images(what)
	if err != nil {
		return nil, err
	}
	if what.Epochs > 0 {
		c = lengthened(c, what.Epochs)
	}
	j, result := &judge{test: in.Test, config: c}, new(Result)
	if what.Keep {
		j.keep = &result.File
	}
	switch {
	case what.Score == ScoreReport:
		result.Report, err = j.classify(ctx, classifier.Network(what.Network), images)
	case in.Test == nil:
		return nil, errors.New("there are no held-out images that are declared public")
	default:
		result.Accuracy, err = j.score(ctx, images, what.Score == ScoreMapped)
	}
	return result, err
}

func (in *Inputs) images(what Training) (dataset.Dataset, error) {
	if what.Set == RealImages {
		if !in.Run.Spec.Data.Public {
			return nil, errors.New("the images are not declared public: no classifier is trained on them")
		}
		return Spread(in.Real, what.First), nil
	}
	d := in.Sets[what.Set]
	if d == nil {
		return nil, fmt.Errorf("the evaluation has no images %q", what.Set)
	}
	if what.Hard {
		d = Plain{d}
	}
	return First(d, what.First), nil
}
