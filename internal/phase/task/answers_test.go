package task

import (
	"context"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/nn/classifier"
)

// numberedStudies are images of one pixel, whose value is the number of their study.
type numberedStudies struct{ dataset.Dataset }

func (s numberedStudies) Views() func(int) dataset.View {
	return func(image int) dataset.View { return dataset.View{Study: int32(s.Image(image)[0])} }
}

// bySize answers with the number of a study's images.
type bySize struct{ Predictor }

func (bySize) Answer(_ context.Context, _ classifier.Images, studies []dataset.Study) ([]Answer, error) {
	var answers []Answer
	for _, study := range studies {
		answers = append(answers, Answer{Class: len(study.Images)})
	}
	return answers, nil
}

func TestTheScoreCountsStudiesWithinUnits(t *testing.T) {
	// The first unit has studies of three images and of one. The second unit claims a part of the first of them.
	data, err := dataset.NewMemory(1, 1, 1, []string{"a"}, []uint8{7, 7, 7, 8, 7, 7}, make([]uint16, 6))
	if err != nil {
		t.Fatal(err)
	}
	s := Score{Data: numberedStudies{data}, Units: dataset.Grouped([]uint32{0, 0, 0, 0, 1, 1})}
	answers, err := s.Answers(t.Context(), bySize{}, []uint32{0, 1})
	if err != nil {
		t.Fatal(err)
	}
	for image, want := range []int{3, 3, 3, 1, 2, 2} {
		if answers[image].Class != want {
			t.Errorf("image %d is answered for among %d images, not %d", image, answers[image].Class, want)
		}
	}
	counts := make([]float32, ScoreDim)
	for image := range 4 {
		Count(counts, 3, answers[image])
	}
	if counts[ScoreRight] != 2 || counts[ScoreWrong] != 2 {
		t.Errorf("a right study of three images and a wrong one of one count %v, and should halve the unit's four", counts)
	}
}
