package section

import (
	"fmt"
	"math"
)

// ClassifierFile is the classifier in share/, of a run that trains one directly or has one scored.
const ClassifierFile = "classifier.safetensors"

// Score is the noisy count of the held-out units that the run's classifier gets right and wrong. A unit with three
// images right and one wrong counts 0.75 and 0.25.
type Score struct {
	Right float64 `json:"right"` // noise included, but at least 0
	Wrong float64 `json:"wrong"`
	Noise float64 `json:"noise"` // the standard deviation of each
	// Accuracy is Right / (Right + Wrong), within 0 to 1, and Error its standard deviation. Both are absent where the
	// number of units is too small for the noise.
	Accuracy *float64  `json:"accuracy,omitempty"`
	Error    float64   `json:"error,omitempty"`
	Interval *Interval `json:"interval,omitempty"` // of Accuracy
	// WithSampling says that all errors here include the error of sampling the test set, and that there are intervals.
	// In an older stored report they may cover the noise alone.
	WithSampling bool `json:"errors_include_sampling,omitempty"`
	// Sites is the number of sites whose units were counted together, in a joint run with one score.
	Sites int `json:"sites,omitempty"`
	// Chance is one over the number of classes. A constant answer beats it unless they are equally large.
	Chance float64 `json:"chance,omitempty"`
	// ByClass is absent where the score released only totals.
	ByClass *ScoreByClass `json:"by_class,omitempty"`
	// Private is the score of the direct classifier on the same units, in a run that has one beside its images.
	Private *Score `json:"private_classifier,omitempty"`
}

// ScoreByClass is what follows from the noisy counts of each class.
type ScoreByClass struct {
	// BalancedAccuracy is the mean recall of the measured classes, absent if these are fewer than
	// two. Error is its standard deviation.
	BalancedAccuracy *float64  `json:"balanced_accuracy,omitempty"`
	Error            float64   `json:"error,omitempty"`
	Interval         *Interval `json:"interval,omitempty"`
	// Measured is the number of classes that have at least MinUnits units.
	Measured int `json:"measured_classes"`
	// Majority is the largest measured class, and MajorityAccuracy the accuracy of always answering it.
	Majority         string        `json:"majority_class,omitempty"`
	MajorityAccuracy *float64      `json:"majority_accuracy,omitempty"`
	Noise            float64       `json:"noise"` // the standard deviation of each class's Units
	Classes          []NoisyRecall `json:"classes"`
}

// NoisyRecall is one class's part of a Score.
type NoisyRecall struct {
	Name     string    `json:"name"`
	Units    float64   `json:"units"`            // noise included, but at least 0
	Recall   *float64  `json:"recall,omitempty"` // absent unless the class is measured
	Error    float64   `json:"error,omitempty"`
	Interval *Interval `json:"interval,omitempty"`
}

// Interval is a 99 % confidence interval for the accuracy on all images like the tested ones. It allows for the privacy
// noise and for the sampling of the test set. At this level it also contains the accuracy on another test set of the
// same size more than nine times in ten.
type Interval [2]float64

// IntervalZ is the quantile of the normal distribution for an Interval.
const IntervalZ = 2.576

// String formats the interval in whole percent, rounded outward.
func (i Interval) String() string {
	return fmt.Sprintf("%.0f to %.0f %%", math.Floor(100*i[0]), math.Ceil(100*i[1]))
}

// A released number of units counts only if it is at least leastUnits standard deviations of its noise.
const leastUnits = 3

// MinUnits returns the number of units from which a class is measured.
func (c *ScoreByClass) MinUnits() float64 { return leastUnits * c.Noise }

// NewScore takes the accuracy from a released count; the true number of units is private.
func NewScore(right, wrong, noise float64) *Score {
	s := &Score{Right: max(right, 0), Wrong: max(wrong, 0), Noise: noise}
	if units := right + wrong; units >= leastUnits*math.Sqrt2*noise {
		a := min(max(right/units, 0), 1)
		s.Accuracy, s.Error = &a, noise*math.Hypot(a, 1-a)/units // to first order
	}
	return s
}

// WithError writes a share with its interval or, in a stored report without one, its standard deviation.
func WithError(share, deviation float64, interval *Interval) string {
	if interval != nil {
		return fmt.Sprintf("%s (%s)", Percent(share), interval)
	}
	return fmt.Sprintf("%s ± %.1f", Percent(share), 100*deviation)
}

// Sentence states the recall in a few words.
func (c NoisyRecall) Sentence() string {
	if c.Recall == nil {
		return "too few units to measure through the noise"
	}
	return WithError(*c.Recall, c.Error, c.Interval)
}

// Balanced reports whether the score has a balanced accuracy.
func (s *Score) Balanced() bool { return s.ByClass != nil && s.ByClass.BalancedAccuracy != nil }

// Sentence states the score in a few words: the balanced accuracy if there is one, else the plain one.
func (s *Score) Sentence() string {
	if !s.Balanced() {
		return s.AccuracySentence()
	}
	c, over := s.ByClass, ""
	if c.Measured < len(c.Classes) {
		over = fmt.Sprintf(", over only %d of %d classes", c.Measured, len(c.Classes))
	}
	return fmt.Sprintf("balanced accuracy %s %s%s; chance level is %.3g %%",
		WithError(*c.BalancedAccuracy, c.Error, c.Interval), s.source(), over, 100/float64(c.Measured))
}

// source says how the score was measured.
func (s *Score) source() string {
	if s.Sites > 1 {
		return fmt.Sprintf("from noisy counts at %d sites", s.Sites)
	}
	return "from noisy counts"
}

// AccuracySentence states the plain accuracy beside that of the best constant answer.
func (s *Score) AccuracySentence() string {
	if s.Accuracy == nil {
		return "too few held-out units for the noise of their count"
	}
	text := "accuracy " + WithError(*s.Accuracy, s.Error, s.Interval) + " " + s.source()
	if c := s.ByClass; c != nil && c.MajorityAccuracy != nil {
		return text + "; " + majoritySentence(c.Majority, *c.MajorityAccuracy)
	}
	if s.Chance > 0 {
		text += fmt.Sprintf("; always answering the same class gives %.3g %% if the classes are equally large, and more otherwise", 100*s.Chance)
	}
	return text
}

func majoritySentence(class string, accuracy float64) string {
	return fmt.Sprintf("a baseline that always answers %q, the most common class in the test, gets %s", class, Percent(accuracy))
}

// Inconclusive reports that the accuracy may be that of a constant answer.
func (s *Score) Inconclusive() bool {
	c := s.ByClass
	return c != nil && c.Measured == 1 && len(c.Classes) > 1 && c.MajorityAccuracy != nil && *c.MajorityAccuracy > 0.5 && !s.beats(*c.MajorityAccuracy)
}

// beats reports that the accuracy exceeds the majority class's by 3.5 standard deviations, which a constant answer does
// by chance once in 4,000 runs. The difference is the right answers in the other classes minus the wrong ones in the
// majority class, so it has the noise that an accuracy of 1 would have.
func (s *Score) beats(majority float64) bool {
	return s.Accuracy != nil && *s.Accuracy-majority > 3.5*s.Error/math.Hypot(*s.Accuracy, 1-*s.Accuracy)
}

// halfway returns (1 + 1/m)/2 for m measured classes: midway between a constant answer and no error.
func (c *ScoreByClass) halfway() float64 { return (1 + 1/float64(c.Measured)) / 2 }

// Poor reports that the score is nearer to that of a constant answer than to no error.
func (s *Score) Poor() bool {
	if s.Balanced() {
		return *s.ByClass.BalancedAccuracy < s.ByClass.halfway()
	}
	constant := s.Chance
	if s.ByClass != nil && s.ByClass.MajorityAccuracy != nil {
		constant = *s.ByClass.MajorityAccuracy
	}
	return s.Accuracy != nil && constant > 0 && *s.Accuracy < (1+constant)/2
}

// Gap returns by how much the direct classifier is more accurate, and whether that is beyond chance. The test is one-sided
// at 5 %, and cautious: it takes the two errors for independent, although both classifiers find the same units hard.
func (s *Score) Gap() (gap float64, clear bool) {
	var deviation float64
	switch p := s.Private; {
	case p == nil:
	case p.Balanced() && s.Balanced():
		gap, deviation = *p.ByClass.BalancedAccuracy-*s.ByClass.BalancedAccuracy, math.Hypot(p.ByClass.Error, s.ByClass.Error)
	case p.Accuracy != nil && s.Accuracy != nil:
		gap, deviation = *p.Accuracy-*s.Accuracy, math.Hypot(p.Error, s.Error)
	}
	return gap, gap > 1.645*deviation
}

// The remedies for a score that tells nothing, and for a poor one.
const (
	OwnerCanMeasure = "The owner of the images can get exact figures with 'dploda accuracy', but ε does not cover those."
	AnotherRun      = "Another run, which costs ε again, can do better with more images a class or fewer classes, " +
		"a larger ε, images cropped to what tells the classes apart, or a base made from public images like yours " +
		"(docs/planning.md)."
)

// Advice says what to do about a score that is inconclusive or poor, and is "" otherwise. subject names the classifier.
// A results.Report gives advice that also considers its training.
func (s *Score) Advice(subject string) string {
	switch {
	case s.Inconclusive():
		return "The score does not show that " + subject + " learned anything: only the largest class has enough held-out units to be measured. " + OwnerCanMeasure
	case s.Poor():
		return "The accuracy of " + subject + " is poor. " + AnotherRun
	case s.Balanced() && *s.ByClass.BalancedAccuracy-2*s.ByClass.Error < s.ByClass.halfway():
		return "The noise is too large to rule out a poor result of " + subject + ". " + OwnerCanMeasure
	}
	return ""
}
