package region

import (
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/phase/clipped"
	"github.com/dploda/dploda/internal/phase/effects"
)

// A stage is some steps that estimate the same means.
type stage int

// Those on codes and features sum what the means so far leave.
const (
	primaryStage    stage = iota // the primary kind, by class
	effectStage                  // the same times the attributes
	countStage                   // the numbers of the other objects, by primary kind
	codeStage                    // the objects' codes, by group
	deviationStage               // their absolute values
	covarianceStage              // the outer products of their frames with themselves and with the image's layout
	featureStage                 // the zones' mean features, by kind
)

// A step belongs to a stage, and may be the last before its means are used.
type step struct {
	stage
	last bool
}

// schedule gives most steps to the features, which have most values. Rough means shorten the residuals, and with them the noise.
func (s settings) schedule() (steps []step) {
	add := func(stage stage, lengths ...int) {
		for _, length := range lengths {
			for i := range length {
				steps = append(steps, step{stage, i+1 == length})
			}
		}
	}
	add(primaryStage, 2)
	add(effectStage, 4*min(effects.Rank(s.Attributes), 1))
	add(countStage, 2)
	add(codeStage, 2, 5)
	add(deviationStage, 3)
	add(covarianceStage, 4)
	add(featureStage, 2, 3, 21)
	return steps
}

// sumLayout returns the number of groups in a stage's sum, and their width.
func (m *model) sumLayout(s stage) (groups, width int) {
	kinds := len(m.Kinds)
	switch s {
	case primaryStage:
		return m.Classes, kinds + 1
	case effectStage:
		return 1, effects.Width(m.Attributes, kinds+1)
	case countStage:
		return kinds, kinds * 2 * bins
	case covarianceStage:
		return kinds * int(roles), linalg.Triangle(frameTerms) + layoutTerms*frameTerms
	case featureStage:
		return kinds + 1, zones * m.dim
	}
	return kinds * int(roles), codeTerms
}

// sumDim is the length of the longest sum.
func (m *model) sumDim() (n int) {
	for _, step := range m.schedule() {
		n = max(n, clipped.Dim(m.sumLayout(step.stage)))
	}
	return n
}
