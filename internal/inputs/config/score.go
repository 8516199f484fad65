package config

import (
	"math"
	"path"
	"path/filepath"
	"strings"
)

// Score releases noisy counts, by class, of the real units that the run's classifier gets right and
// wrong. No phase trains on these units.
type Score struct {
	// HeldOut is the probability that a unit is kept out of training and used for the score.
	HeldOut float64 `yaml:"held_out"`
	// Epsilon is the ε that the score alone would cost if it is composed in sequence. It is then part of the run's budget.
	Epsilon float64 `yaml:"epsilon"`
	// TestImages makes the score read the data folder's test images, under the same guarantee, so
	// that no unit is kept out of training.
	TestImages bool `yaml:"test_images"`
	// Parallel composes the score in parallel with training: it gets nearly all of privacy.epsilon, and takes none from
	// the other phases. Under replace-one, and on the test images of groups, it is composed in sequence all the same.
	Parallel bool `yaml:"parallel"`
	// Specificity makes the score also find the AUC of a direct classifier of the encoder's features, and its sensitivity at
	// this specificity, for each label. With 0 it finds neither. It takes no more ε, and the accuracies get more noise.
	Specificity float64 `yaml:"specificity"`
}

// UsualSpecificity is the one at which sensitivities are given, unless another is asked for.
const UsualSpecificity = 0.9

// DefaultScore returns the defaults of the section score.
func DefaultScore() *Score { return &Score{HeldOut: 0.1, Epsilon: 0.3} }

func (s Score) check(c *checker) {
	c.require("score.held_out", s.HeldOut > 0 && s.HeldOut <= 0.5, "must be more than 0 and at most 0.5, not %v", s.HeldOut)
	c.require("score.epsilon", s.Epsilon > 0 && s.Epsilon <= 1000, "must be more than 0 and at most 1000, not %v", s.Epsilon)
	c.decay("score.specificity", s.Specificity)
}

// Nominal returns the declared number of units that the run trains on: data_share of those that are not held out. Like
// data.nominal_size it is public, and not a count of the data. In a joint run it covers all sites.
func (r *RunSpec) Nominal() int {
	if r.Sites != nil {
		return r.Sites.Units()
	}
	n := float64(r.Data.NominalSize - r.NominalHeldOut())
	if r.Partial() {
		n *= r.DataShare
	}
	return int(math.Round(n))
}

// NominalHeldOut is the declared number of the units that are held out, at all sites if they share the score.
func (r *RunSpec) NominalHeldOut() int {
	if r.Score == nil || r.Score.TestImages {
		return 0
	}
	if h := r.Score.HeldOut; r.SharesScore() {
		return int(math.Round(float64(r.Sites.Units()) * h / (1 - h)))
	}
	return int(math.Round(float64(r.Data.NominalSize) * r.Score.HeldOut))
}

// ScoresTestImages reports whether the score reads the data folder's test images.
func (r *RunSpec) ScoresTestImages() bool { return r.Score != nil && r.Score.TestImages }

// HasTest reports whether the split declares test images.
func (s Split) HasTest() bool { return len(s.Test) > 0 || len(s.TestTables) > 0 || s.TestColumn != "" }

// Partial says that the run trains on a share of the units.
func (r *RunSpec) Partial() bool { return r.DataShare > 0 && r.DataShare < 1 }

// hasModelToScore is false if the run has classes, and trains no classifier of them.
func (r *RunSpec) hasModelToScore() bool {
	return len(r.Evaluate.Classifiers) > 0 || (len(r.Data.Attributes) > 0 || r.Data.Annotations != nil) && len(r.JointData().ClassNames) == 1
}

// checkDataShare checks that units are left to train on.
func (r *RunSpec) checkDataShare(c *checker) {
	c.require("data_share", r.DataShare > 0 && r.DataShare <= 1, "must be more than 0 and at most 1, not %v", r.DataShare)
	if r.Score != nil {
		r.Score.check(c)
	}
	c.require("data_share", r.Nominal() > 0, "leaves none of the %d declared %s to train on", r.Data.NominalSize, r.Data.counted())
}

// checkParts checks how the units are divided.
func (r *RunSpec) checkParts(c *checker) {
	r.checkDataShare(c)
	if r.Score != nil {
		if r.Score.TestImages {
			c.require("score.held_out", r.Score.HeldOut == DefaultScore().HeldOut, "has no effect with score.test_images: leave one of them out")
			c.require("score.test_images", r.Data.Kind != KindFolder || r.Data.Split.HasTest(), "needs data.split to declare the test images")
		}
		c.require("score.held_out", r.Score.TestImages || r.NominalHeldOut() > 0, "leaves none of the %d declared %s to be held out", r.Data.NominalSize, r.Data.counted())
		c.require("score.specificity", r.Score.Specificity > 0 || !r.Direct.IsLinear() || len(r.Data.Attributes) == 0, "must be given for a direct run with data.attributes, such as 0.9")
		c.require("score", r.hasModelToScore(), "counts what the first of evaluate.classifiers gets right, and there is none")
	}
	c.require("finetune.batch", r.Nominal() == r.Data.NominalSize || r.Finetune.Batch <= r.Nominal(),
		"must be at most the %d %s that data_share and score leave of data.nominal_size, not %d", r.Nominal(), r.Data.counted(), r.Finetune.Batch)
}

// ParallelObstacle says why the score cannot be composed in parallel with training: how two neighbouring data sets
// could differ in both the scored units and the training units. It returns "" if they cannot.
func (r *RunSpec) ParallelObstacle() string {
	switch {
	case r.Privacy.Adjacency == ReplaceOne:
		return "a training unit may be replaced by a scored one"
	case r.Score.TestImages && r.Data.Grouped():
		return "a unit may have both training and test images"
	case r.Score.TestImages && trainsInTestFolder(r.Data.Split):
		return "data.split.train lies within data.split.test"
	}
	return ""
}

// trainsInTestFolder reports whether the training folder lies within a test folder. The reverse is harmless: training
// skips a test folder within its own.
func trainsInTestFolder(s Split) bool {
	for folder := path.Clean(filepath.ToSlash(s.Train)); folder != path.Dir(folder); folder = path.Dir(folder) {
		for _, pattern := range s.Test {
			if matches, _ := path.Match(pattern, folder); matches || strings.EqualFold(pattern, folder) { // the config has checked the pattern
				return true
			}
		}
	}
	return false
}

// SplitsApart reports whether the run leaves out the images that are in both splits, as its parallel score needs.
func (r *RunSpec) SplitsApart() bool {
	return r.Data.Copies == CopiesOnce && r.ScoresTestImages() && r.Score.Parallel && r.ParallelObstacle() == ""
}
