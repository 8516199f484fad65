package phase

import (
	"context"
	"fmt"
	"os"
	"runtime"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/pretrained"
)

// SetDirect makes r a run that trains a classifier and no generator. The report and the statement expect a base, so
// start, the file of the classifier's public initial weights, stands in for one. origin says where those weights come
// from.
func (r *Run) SetDirect(opener task.Opener, start []byte, origin string) {
	r.Opener, r.Base = opener, &pretrained.Base{
		Base: new(denoiser.Base), Hash: sampler.Hash(start), Source: "none",
		Traits: pretrained.Traits{Image: [3]int(r.Spec.Direct.Image), PublicData: "no images: " + origin},
	}
}

// ReportDirect describes a direct run's classifier and, for data declared public, tests it on real images.
func (r *Run) ReportDirect(ctx context.Context, o *Outcome, c *section.Classifier) (section.Section, error) {
	s := section.Section{Direct: c}
	if o.Test == nil {
		return s, nil
	}
	tested, predicted, err := o.Predict(ctx, r.Opener, section.ClassifierFile)
	if err == nil {
		c.Test = section.NewScores(tested, predicted, r.Classes)
	}
	return s, err
}

// Predict classifies the test images by a file in share/. It returns the classes, each of which may be for a whole
// study, after a data set with one image for each.
func (o *Outcome) Predict(ctx context.Context, opener task.Opener, file string) (dataset.Dataset, []int, error) {
	studies, answers, err := o.Answers(ctx, opener, file)
	return dataset.FirstImages(o.Test, studies), task.Classes(answers), err
}

// Answers returns the studies of the test images, and what the classifier in a file of share/ says of each.
func (o *Outcome) Answers(ctx context.Context, opener task.Opener, file string) ([]dataset.Study, []task.Answer, error) {
	path := o.Folder.Share(file)
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, nil, err
	}
	trained, err := opener.Open(content, o.Device, runtime.NumCPU())
	if err != nil {
		return nil, nil, fmt.Errorf("%s is damaged: %w", path, err)
	}
	images := make([]uint32, o.Test.Len())
	for i := range images {
		images[i] = uint32(i)
	}
	studies := task.Studies(trained, o.Test, images)
	answers, err := task.Ask(ctx, trained, o.Test, studies)
	return studies, answers, err
}
