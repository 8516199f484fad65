package score

import (
	"math"
	"slices"

	"github.com/dploda/dploda/internal/section"
	"github.com/dploda/dploda/internal/task"
)

// counts are the units that were classified correctly and wrongly.
type counts = [task.ScoreDim]float64

const right, wrong = task.ScoreRight, task.ScoreWrong

// estimate turns a released sum, each of whose values has noise of sigma, into a score.
//
// The sum holds the totals twice: directly, and as the sum over the classes. Least squares spreads
// the difference over the classes, which makes their errors smaller and negatively correlated.
func estimate(sum []float64, sigma float64, names []string) *section.Score {
	if len(sum) == task.ScoreDim {
		return section.NewScore(sum[right], sum[wrong], sigma)
	}
	n := float64(len(names))
	totalVariance, classVariance := square(sigma/task.ScoreTotalWeight), square(sigma/task.ScoreClassWeight)
	gain := classVariance / (n*classVariance + totalVariance)
	// variance is that of a weighted sum of the classes' corrected counts.
	variance := func(weights ...float64) float64 {
		var sum, squares float64
		for _, w := range weights {
			sum, squares = sum+w, squares+w*w
		}
		return classVariance * (squares - gain*sum*sum)
	}

	var total counts
	classes := make([]counts, len(names))
	for i := range total {
		residual := sum[i] / task.ScoreTotalWeight
		for k := range classes {
			classes[k][i] = sum[task.ScoreDim*(1+k)+i] / task.ScoreClassWeight
			residual -= classes[k][i]
		}
		for k := range classes {
			classes[k][i] += gain * residual
			total[i] += classes[k][i]
		}
	}
	s := section.NewScore(total[right], total[wrong], math.Sqrt(variance(slices.Repeat([]float64{1}, len(names))...)))
	s.ByClass = byClass(classes, names, total[right]+total[wrong], variance)
	return s
}

// byClass computes the recalls, their mean and the best constant answer.
func byClass(classes []counts, names []string, total float64, variance func(weights ...float64) float64) *section.ScoreByClass {
	noise := math.Sqrt(variance(1))
	s := &section.ScoreByClass{Noise: math.Sqrt2 * noise}
	var recalls, largest float64
	var byRight, byWrong []float64 // the recalls' derivatives
	for k, c := range classes {
		own, units := section.NewScore(c[right], c[wrong], noise), c[right]+c[wrong]
		s.Classes = append(s.Classes, section.NoisyRecall{Name: names[k], Units: max(units, 0), Recall: own.Accuracy, Error: own.Error})
		if own.Accuracy == nil {
			continue
		}
		s.Measured++
		recalls += *own.Accuracy
		byRight, byWrong = append(byRight, (1-*own.Accuracy)/units), append(byWrong, -*own.Accuracy/units)
		if units > largest {
			largest, s.Majority, s.MajorityAccuracy = units, names[k], new(units/max(total, units))
		}
	}
	if n := float64(s.Measured); n >= 2 {
		s.BalancedAccuracy, s.Error = new(recalls/n), math.Sqrt(variance(byRight...)+variance(byWrong...))/n
	}
	return s
}

// addSampling widens the errors of a score on few units with little noise, which would otherwise look exact.
func addSampling(s *section.Score) {
	// widen returns the variance of the share's posterior under a uniform prior.
	widen := func(deviation, share *float64, units float64) (variance float64) {
		if share != nil {
			mean := (*share*units + 1) / (units + 2)
			variance = mean * (1 - mean) / (units + 3)
			*deviation = math.Sqrt(square(*deviation) + variance)
		}
		return variance
	}
	s.WithSampling = true
	widen(&s.Error, s.Accuracy, s.Right+s.Wrong)
	if s.ByClass == nil {
		return
	}
	var sum float64
	for k, c := range s.ByClass.Classes {
		sum += widen(&s.ByClass.Classes[k].Error, c.Recall, c.Units)
	}
	if s.Balanced() {
		s.ByClass.Error = math.Hypot(s.ByClass.Error, math.Sqrt(sum)/float64(s.ByClass.Measured))
	}
}

func square(x float64) float64 { return x * x }
