package results

import "github.com/dploda/dploda/internal/phase/section"

// The parts of a [Report] that the run's phases fill in.
type (
	Phase        = section.Phase
	Ablation     = section.Ablation
	Classifier   = section.Classifier
	Score        = section.Score
	ScoreByClass = section.ScoreByClass
	NoisyRecall  = section.NoisyRecall
	Scores       = section.Scores
	ClassScore   = section.ClassScore
	Labels       = section.Labels
	Label        = section.Label
	AUC          = section.AUC
	Verdict      = section.Verdict
	Segmentation = section.Segmentation
	Curves       = section.Curves
	Dice         = section.Dice
	KindDice     = section.KindDice
)

// The verdicts on labels and on masks.
const (
	Carried        = section.Carried
	FollowsClass   = section.FollowsClass
	NotCarried     = section.NotCarried
	TooFewUnits    = section.TooFewUnits
	NotMeasured    = section.NotMeasured
	BeatsFixedMask = section.BeatsFixedMask
	LikeFixedMask  = section.LikeFixedMask
)

// ClassifierFile is the classifier in share/, of a run that trains one directly or has one scored.
const ClassifierFile = section.ClassifierFile
