package labelprobe

import (
	"math"

	"github.com/dploda/dploda/internal/phase/section"
)

// ClassRow judges the class by the classifier's exact scores if there are any, and else by its noisy ones.
func ClassRow(name string, exact *section.Scores, noisy *section.Score) section.Label {
	row := section.Label{Name: name, Class: true, Verdict: section.NotMeasured}
	if exact != nil {
		var recalls []section.NoisyRecall
		for _, c := range exact.Classes {
			recalls = append(recalls, section.NoisyRecall{Units: float64(c.Images), Recall: c.Recall})
		}
		row.Verdict = classVerdict(recalls, false)
	} else if noisy != nil && noisy.ByClass != nil {
		row.Verdict = classVerdict(noisy.ByClass.Classes, noisy.WithSampling)
	}
	return row
}

// classVerdict applies the attributes' thresholds to the balanced accuracy, scaled so that guessing gives 0.5.
func classVerdict(classes []section.NoisyRecall, withSampling bool) section.Verdict {
	var n, recalls, variance float64
	for _, c := range classes {
		if c.Recall != nil {
			own := c.Error*c.Error + 0.25/c.Units
			if withSampling {
				own = max(c.Error*c.Error, 0.25/c.Units)
			}
			n, recalls, variance = n+1, recalls+*c.Recall, variance+own
		}
	}
	if n < 2 {
		return section.TooFewUnits
	}
	auc, margin := chance+(recalls-1)/(n-1)/2, significance*math.Sqrt(variance)/(n-1)/2
	switch {
	case auc >= negligible && auc-margin > chance:
		return section.Carried
	case auc+margin < weak && int(n) == len(classes): // else the right answers may be in the other classes
		return section.NotCarried
	}
	return section.TooFewUnits
}
