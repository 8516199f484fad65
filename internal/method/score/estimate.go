package score

import (
	"fmt"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/internal/phase/task"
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
	// variance returns the variance of a weighted sum of the classes' corrected counts.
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

// expectedInterval says what a score on so many units will be like. Sampling them usually widens it more than the noise does.
func expectedInterval(units int, sigma float64, names []string) string {
	const accuracy = 0.75
	sum := make([]float64, task.ScoreDim*(1+len(names)))
	for outcome, share := range (counts{right: accuracy, wrong: 1 - accuracy}) {
		sum[outcome] = task.ScoreTotalWeight * share * float64(units)
		for k := range names {
			sum[task.ScoreDim*(1+k)+outcome] = task.ScoreClassWeight * share * float64(units) / float64(len(names))
		}
	}
	s := estimate(sum, sigma, names)
	addSampling(s)
	switch {
	case s.Balanced():
		return fmt.Sprintf("expect a 99 %% interval of about %s around a balanced accuracy of %.0f %%, and a wider one if the classes differ in size", s.ByClass.Interval, 100*accuracy)
	case s.Interval != nil:
		return fmt.Sprintf("expect a 99 %% interval of about %s around an accuracy of %.0f %%", s.Interval, 100*accuracy)
	}
	return "expect the noise to hide the accuracy"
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

func square(x float64) float64 { return x * x }

// A share is an accuracy on some units.
type share struct{ value, units float64 }

// addSampling adds the error of sampling the test set to those of the noise, and sets the intervals.
func addSampling(s *section.Score) {
	s.WithSampling = true
	if s.Accuracy != nil {
		s.Error, s.Interval = uncertainty(s.Error, share{*s.Accuracy, s.Right + s.Wrong})
	}
	if s.ByClass == nil {
		return
	}
	var recalls []share
	for k := range s.ByClass.Classes {
		if c := &s.ByClass.Classes[k]; c.Recall != nil {
			recall := share{*c.Recall, c.Units}
			c.Error, c.Interval = uncertainty(c.Error, recall)
			recalls = append(recalls, recall)
		}
	}
	if s.Balanced() {
		s.ByClass.Error, s.ByClass.Interval = uncertainty(s.ByClass.Error, recalls...)
	}
}

// uncertainty returns the standard error and the interval of the mean of m shares, given the standard deviation
// of its noise. The error has each share's posterior variance under a uniform prior. The interval is that of
// Agresti and Coull, with its z² added units divided among the shares:
//
//	ñ = n + z²/m,  p̃ = (n·p + z²/2m) / ñ
//	mean(p̃) ± z · √(noise² + Σ p̃(1−p̃)/ñ / m²)
func uncertainty(noise float64, shares ...share) (float64, *section.Interval) {
	const z = section.IntervalZ
	m := float64(len(shares))
	var mean, centre, posterior, adjusted float64
	for _, s := range shares {
		mean += s.value / m
		p := (s.value*s.units + 1) / (s.units + 2)
		posterior += p * (1 - p) / (s.units + 3) / (m * m)

		n := s.units + z*z/m
		p = (s.value*s.units + z*z/(2*m)) / n
		centre += p / m
		adjusted += p * (1 - p) / n / (m * m)
	}
	half := z * math.Sqrt(square(noise)+adjusted)
	interval := section.Interval{max(0, min(mean, centre-half)), min(1, max(mean, centre+half))}
	return math.Sqrt(square(noise) + posterior), &interval
}
