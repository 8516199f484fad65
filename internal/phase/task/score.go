package task

import (
	"cmp"
	"context"
	"fmt"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/nn/classifier"
)

// The coordinates of a score's sum, and the longest that a unit's vector can be.
const (
	ScoreRight = iota
	ScoreWrong
	ScoreDim

	ScoreNorm = 1
)

// The weights of the totals and of a class's own counts in a score by class; their squares add up
// to 1. Without the totals, the accuracy's noise would grow with the root of the number of classes.
const (
	ScoreTotalWeight = 0.6
	ScoreClassWeight = 0.8
)

// An Opener reads the file of a classifier.
type Opener interface {
	Open(file []byte, dev device.Device, threads int) (Predictor, error)
}

// Network is the Opener of a network's weights.
type Network classifier.Spec

// Open implements Opener.
func (n Network) Open(file []byte, dev device.Device, threads int) (Predictor, error) {
	return classifier.Spec(n).Open(file, dev, threads)
}

// Score adds up how a classifier does on examples (units of protection with all their images).
// Each contributes the shares of its studies that are classified rightly and wrongly, which add
// up to 1. If the mechanism has more than ScoreDim coordinates, these totals are followed by
// ScoreDim counts for each class.
type Score struct {
	Mechanism plan.Mechanism
	Data      dataset.Dataset
	Units     *dataset.Units // the units of Data; an example's id is an index into them
	Spec      classifier.Spec
	Opener    Opener // unless nil, it replaces Spec
	Device    device.Device
	Threads   int // at least 1
	// Extension, unless nil, adds more of an image to the coordinates after the counts.
	Extension interface {
		Extend(dst []float32, image int)
	}

	classifier Predictor
}

// SetParameters implements worker.Task. The parameters are the classifier's file.
func (s *Score) SetParameters(file []byte) (err error) {
	if s.classifier, err = cmp.Or[Opener](s.Opener, Network(s.Spec)).Open(file, s.Device, s.Threads); err != nil {
		return fmt.Errorf("the classifier to be scored: %w", err)
	}
	return nil
}

// Drop implements worker.Dropper.
func (s *Score) Drop() { s.classifier = nil }

// Accumulate implements worker.Task.
func (s *Score) Accumulate(ctx context.Context, step uint64, key [32]byte, ids []uint32, sum []int32) error {
	answers, err := s.Answers(ctx, s.classifier, ids)
	defer Forget(answers)
	if err != nil {
		return err
	}
	return Blocks{Mechanism: s.Mechanism, Units: s.Units, Contribute: func(unit *clip.Vector, i int) {
		dst := unit.Block(0, unit.Len())
		Count(dst, s.Data.Label(i), answers[i])
		if s.Extension != nil {
			s.Extension.Extend(dst, i)
		}
	}}.Accumulate(ctx, step, key, ids, sum)
}

// Answers returns a classifier's answer for each image of some units, by the image's index. It is that of the image's study.
func (s *Score) Answers(ctx context.Context, p Predictor, ids []uint32) (map[int]Answer, error) {
	var studies []dataset.Study
	var weights []float32
	for _, id := range ids {
		images, err := imagesOf(s.Units, id)
		if err != nil {
			return nil, err
		}
		own := Studies(p, s.Data, images)
		for _, study := range own {
			weights = append(weights, float32(len(images))/float32(len(own)*len(study.Images)))
		}
		studies = append(studies, own...)
	}
	given, err := Ask(ctx, p, s.Data, studies)
	defer clear(given)
	answers := map[int]Answer{}
	for i, answer := range given {
		answer.Weight = weights[i]
		for _, image := range studies[i].Images {
			answers[int(image)] = answer
		}
	}
	return answers, err
}

// Count adds the answer for an image of a class to the counts at the start of dst, at a norm of ScoreNorm times its weight.
func Count(dst []float32, class int, answer Answer) {
	outcome := ScoreWrong
	if answer.Class == class {
		outcome = ScoreRight
	}
	if len(dst) == ScoreDim {
		dst[outcome] += answer.Weight
	} else {
		dst[outcome] += float32(ScoreTotalWeight * answer.Weight)
		dst[ScoreDim*(1+class)+outcome] += float32(ScoreClassWeight * answer.Weight)
	}
}
