// Package evaluate trains classifiers on sets of images and scores them, as pieces of work for a
// run's workers. It reads real images only where these are declared public.
package evaluate

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/format/floatbits"
	"github.com/dploda/dploda/model/classifier"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/results"
)

// Task trains classifiers and scores them.
type Task struct {
	Run    *phase.Run
	Worker phase.Worker
	// OpenTest opens the held-out images of data declared public.
	OpenTest func() (dataset.Dataset, error)

	sets map[string]dataset.Dataset
	test dataset.Dataset
}

// trainingSet is one set of drawn images; its pixels follow the header of an
// evaluation's parameters, in the order of the sets.
type trainingSet struct {
	Name    string   `json:"name"`
	Classes []string `json:"classes"`
	Shape   [3]int   `json:"shape"`
	Labels  []uint16 `json:"labels"`
	// Soft are the probabilities of each image's classes, as little-endian bits.
	Soft []byte `json:"soft,omitempty"`
}

// RealImages names the run's own images as a training set: on data declared
// public only, and read by each worker itself.
const RealImages = "real"

// EncodeSets makes an evaluation's parameters.
func EncodeSets(sets map[string]dataset.Dataset) ([]byte, error) {
	names := slices.Sorted(maps.Keys(sets))
	headers := make([]trainingSet, len(names))
	for k, name := range names {
		d := sets[name]
		c, h, w := d.Shape()
		headers[k] = trainingSet{Name: name, Classes: d.Classes(), Shape: [3]int{c, h, w}, Labels: make([]uint16, d.Len())}
		for i := range d.Len() {
			headers[k].Labels[i] = uint16(d.Label(i))
			headers[k].Soft = floatbits.Append(headers[k].Soft, dataset.Probabilities(d, i))
		}
	}
	header, err := json.Marshal(headers)
	if err != nil {
		return nil, err
	}
	out := append(header, '\n')
	for _, name := range names {
		for i := range sets[name].Len() {
			out = append(out, sets[name].Image(i)...)
		}
	}
	return out, nil
}

func DecodeSets(state []byte) (map[string]dataset.Dataset, error) {
	header, pixels, ok := bytes.Cut(state, []byte{'\n'})
	var headers []trainingSet
	if err := json.Unmarshal(header, &headers); err != nil || !ok {
		return nil, errors.New("the evaluation's images are damaged")
	}
	sets := map[string]dataset.Dataset{}
	for _, h := range headers {
		n := len(h.Labels) * h.Shape[0] * h.Shape[1] * h.Shape[2]
		if n < 0 || n > len(pixels) {
			return nil, errors.New("the evaluation's images are cut off")
		}
		d, err := dataset.NewMemory(h.Shape[0], h.Shape[1], h.Shape[2], h.Classes, pixels[:n:n], h.Labels)
		if err != nil {
			return nil, err
		}
		sets[h.Name], pixels = d, pixels[n:]
		if len(h.Soft) == 0 {
			continue
		}
		if sets[h.Name], err = softSet(d, h.Soft); err != nil {
			return nil, err
		}
	}
	return sets, nil
}

// softSet adds to a set the probabilities that EncodeSets wrote.
func softSet(d *dataset.Memory, encoded []byte) (*dataset.Soft, error) {
	classes := len(d.Classes())
	all := make([]float32, d.Len()*classes)
	if err := floatbits.Read(all, encoded); err != nil {
		return nil, fmt.Errorf("the evaluation's probabilities: %w", err)
	}
	return dataset.NewSoft(d, slices.Collect(slices.Chunk(all, classes)))
}

// SetParameters implements worker.Task.
func (t *Task) SetParameters(state []byte) (err error) {
	t.sets, err = DecodeSets(state)
	return err
}

// Drop implements worker.Dropper.
func (t *Task) Drop() { t.sets, t.test = nil, nil }

// How a training is scored.
const (
	ScoreReport = "report" // a results.Classifier
	ScorePlain  = "plain"  // the accuracy on the real held-out images
	ScoreMapped = "mapped" // the same with the best mapping of public classes
)

// Training is one piece of an evaluation.
type Training struct {
	Set     string `json:"set"`
	First   int    `json:"first"` // so many images of it at most
	Network string `json:"network,omitempty"`
	Score   string `json:"score"`
	Hard    bool   `json:"hard,omitempty"` // without the set's soft labels
	Keep    bool   `json:"keep,omitempty"` // the result has the classifier's file
}

// Result is what comes of a training.
type Result struct {
	Report   *results.Classifier `json:"report,omitempty"`
	Accuracy float64             `json:"accuracy"`
	Steps    int                 `json:"steps"` // of the training
	File     []byte              `json:"file,omitempty"`
}

// Do implements worker.Doer.
func (t *Task) Do(ctx context.Context, body []byte) ([]byte, error) {
	var what Training
	if err := json.Unmarshal(body, &what); err != nil {
		return nil, fmt.Errorf("an evaluation's piece is damaged: %w", err)
	}
	images, err := t.images(what)
	if err != nil {
		return nil, err
	}
	if t.test == nil && t.Run.Spec.Data.Public {
		if t.test, err = t.OpenTest(); err != nil {
			return nil, err
		}
	}
	// A training's steps wait for one another: one that is left alone at the end
	// takes the cores that the others leave.
	j := &judge{dev: t.Worker.Device, test: t.test, config: Config(t.Run, max(t.Worker.Threads, runtime.NumCPU()))}
	var result Result
	j.config.Observe = func(int, int) { result.Steps++ }
	if what.Keep {
		j.keep = &result.File
	}
	switch {
	case what.Score == ScoreReport:
		result.Report, err = j.classify(ctx, classifier.Network(what.Network), images)
	case t.test == nil:
		return nil, errors.New("there are no held-out images that are declared public")
	default:
		result.Accuracy, err = j.score(ctx, images, what.Score == ScoreMapped)
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(result)
}

func (t *Task) images(what Training) (dataset.Dataset, error) {
	if what.Set == RealImages {
		if !t.Run.Spec.Data.Public {
			return nil, errors.New("the images are not declared public: no classifier is trained on them")
		}
		return Spread(t.Worker.Data, what.First), nil
	}
	d := t.sets[what.Set]
	if d == nil {
		return nil, fmt.Errorf("the evaluation has no images %q", what.Set)
	}
	if what.Hard {
		d = Plain{d}
	}
	return First(d, what.First), nil
}
