package results

import (
	"fmt"
	"math"
	"regexp"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/phase/section"
)

const (
	// plentyOfImages is what `init` draws. More teach a classifier little more.
	plentyOfImages = 20_000
	// plentySeen is how many images a classifier has seen, in all epochs, when more training adds little.
	plentySeen = 100_000
)

// Advice says how to read the run's score, or the lack of one; "" if there is nothing to add.
func (r *Report) Advice() string { return r.advice("RUN") }

// advice names the run's folder in its commands.
func (r *Report) advice(runDir string) string {
	return ownersCommand.ReplaceAllStringFunc(r.judgement(runDir), func(command string) string {
		return command + " --run " + terminal.Quote(runDir)
	})
}

// ownersCommand matches the commands that measure a run on its real images.
var ownersCommand = regexp.MustCompile(`\bdploda (accuracy|nearest)`)

// subject names the classifier that the score is of. Every verdict names it, since the direct classifier's figure may
// stand in between.
func (r *Report) subject() string {
	if r.Direct {
		return directClassifier
	}
	return "the synthetic-trained classifier"
}

const directClassifier = "the direct classifier"

func (r *Report) judgement(runDir string) string {
	switch s := r.Score; {
	case r.Unmeasured(), s != nil && s.Accuracy == nil && !s.Balanced():
		return section.OwnerCanMeasure
	case s == nil && r.Segmentation != nil && r.Segmentation.Dice == nil:
		return section.OwnerCanMeasure
	case s == nil:
		return ""
	case !s.Poor() || s.Inconclusive():
		return s.Advice(r.subject())
	}
	poor := "The accuracy of " + r.subject() + " is poor"
	if r.Failure != nil {
		return poor + ", because " + r.Failure.Headline() + "."
	}
	costly := section.AnotherRun
	if len(r.EndedShort) > 0 {
		costly = "The phase that ended short may be to blame."
	}
	if r.Direct || len(r.Classifiers) == 0 {
		return poor + ". " + costly
	}
	if private := r.Score.Private; private != nil {
		gap, clear := r.Score.Gap()
		switch {
		case clear:
			return poor + fmt.Sprintf(", but the direct classifier is %.0f points better. So the likely cause is not the privacy noise: the synthetic images lose what the run has learnt, "+
				"or a small network cannot learn it from them. To classify, use the direct classifier, with 'dploda classify'. To learn from the images, start from a pre-trained network.", 100*gap)
		case private.Poor():
			return poor + ", and so is that of the direct classifier, which learnt from the real images. So the likely cause lies before the synthetic images: " +
				"too few units for this ε, or classes that the encoder cannot tell apart at this size. " + costly
		}
	}
	cause, flags := r.diagnose(r.Classifiers[0])
	if flags == "" {
		return poor + fmt.Sprintf(", and the images are the likely cause, not the classifier: %s. Looking at the images beside real ones, with 'dploda nearest', costs no ε. %s", cause, costly)
	}
	return poor + fmt.Sprintf(", but the classifier may be the cause, not the generator: %s. This costs no ε: 'dploda retrain --run %s %s --out retrained'%s. "+
		"The owner can measure the result with 'dploda accuracy --classifier retrained/%s'. If the new classifier is poor too, the generator is to blame. %s",
		cause, terminal.Quote(runDir), flags, r.retrainingTime(r.Classifiers[0]), RetrainedFile, costly)
}

// diagnose says how the classifier was trained, and which flags of `dploda retrain` would train a better one, if any.
func (r *Report) diagnose(c *Classifier) (cause, flags string) {
	cause = fmt.Sprintf("it was trained for %s on %d synthetic images", terminal.Count(c.Epochs, "epoch"), c.TrainedImages)
	if c.Fit != nil {
		cause += fmt.Sprintf(" and gets %s of them right", section.Percent(*c.Fit))
	}
	switch {
	case r.fewImages():
		return cause + ", but so few images teach little", fmt.Sprintf("--n %d", plentyOfImages)
	case c.Epochs*c.TrainedImages < plentySeen:
		return cause + ", but that is a short training", fmt.Sprintf("--epochs %d", moreEpochs(c))
	}
	return cause, ""
}

func (r *Report) fewImages() bool { return r.SyntheticImages <= plentyOfImages/4 }

func moreEpochs(c *Classifier) int { return max(2*c.Epochs, 4*plentySeen/max(1, c.TrainedImages)) }

// retrainingTime is a clause on how long the command of diagnose takes.
func (r *Report) retrainingTime(c *Classifier) string {
	switch {
	case !r.fewImages():
		return fmt.Sprintf(", which trains %d times as long as the run's classifier did", moreEpochs(c)/max(1, c.Epochs))
	case r.SamplesPerSec <= 0:
		return fmt.Sprintf(", which draws for %d times as long as the run did", plentyOfImages/max(1, r.SyntheticImages))
	}
	minutes := int(math.Ceil(plentyOfImages / r.SamplesPerSec / 60))
	takes := terminal.Count(minutes, "minute")
	if minutes >= 120 {
		takes = terminal.Count((minutes+30)/60, "hour")
	}
	return fmt.Sprintf(", which draws for about %s at this run's speed, and then trains", takes)
}

// Unmeasured reports that the run has no accuracy on real images, noisy or exact.
func (r *Report) Unmeasured() bool {
	return r.Score == nil && r.ClassifierAccuracy == nil && !r.Labels.Measured() && r.Segmentation == nil && !r.Curves.Measured()
}

// RetrainedFile is the classifier of `dploda retrain`. The statement has the hash of another file as ClassifierFile.
const RetrainedFile = "retrained.safetensors"
