package task

import (
	"context"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/nn/classifier"
)

// A Predictor gives each image a class, which must not depend on the other images.
type Predictor interface {
	Predict(context.Context, classifier.Images) ([]int, error)
}

// A StudyPredictor gives each study one answer, which must not depend on the other studies. A Predictor may be one too.
type StudyPredictor interface {
	Answer(context.Context, classifier.Images, []dataset.Study) ([]Answer, error)
}

// An Answer is what a classifier says of a study.
type Answer struct {
	Class         int
	Probabilities [][]float32 // of each label's values; nil unless a StudyPredictor gave them
	// Weight is set by Score.Answers. With it, the mean over a unit's images is the mean over its studies.
	Weight float32
}

// Studies divides images into what a classifier answers for: the data's studies if it can, and else single images.
func Studies(p Predictor, d dataset.Dataset, images []uint32) []dataset.Study {
	if _, ok := p.(StudyPredictor); ok {
		return dataset.StudiesOf(d, images)
	}
	studies := make([]dataset.Study, len(images))
	for i := range studies {
		studies[i].Images = images[i : i+1]
	}
	return studies
}

// Ask returns a classifier's answers for what Studies gave.
func Ask(ctx context.Context, p Predictor, d dataset.Dataset, studies []dataset.Study) ([]Answer, error) {
	if whole, ok := p.(StudyPredictor); ok {
		return whole.Answer(ctx, d, studies)
	}
	classes, err := p.Predict(ctx, dataset.FirstImages(d, studies))
	defer clear(classes)
	answers := make([]Answer, len(classes))
	for i, class := range classes {
		answers[i].Class = class
	}
	return answers, err
}

// Classes returns the class of each answer.
func Classes(answers []Answer) []int {
	classes := make([]int, len(answers))
	for i, answer := range answers {
		classes[i] = answer.Class
	}
	return classes
}

// Forget leaves no un-noised answer in memory.
func Forget(answers map[int]Answer) {
	for _, answer := range answers {
		for _, label := range answer.Probabilities {
			clear(label)
		}
	}
	clear(answers)
}
