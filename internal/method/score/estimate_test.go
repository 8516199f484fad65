package score

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/pipeline/results"
)

// released is the score of these true counts, with noise of sigma.
func released(random *rand.Rand, sigma float64, classes ...counts) *section.Score {
	sum := make([]float64, task.ScoreDim)
	var names []string
	for k, c := range classes {
		names = append(names, string(rune('a'+k)))
		for i, n := range c {
			sum[i] += task.ScoreTotalWeight * n
			sum = append(sum, task.ScoreClassWeight*n)
		}
	}
	for i := range sum {
		sum[i] += sigma * random.NormFloat64()
	}
	return estimate(sum, sigma, names)
}

func TestAConstantAnswerIsNotPraised(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, sigma := range []float64{0.5, 5, 10, 30} {
		for range 200 {
			s := released(random, sigma, counts{2970, 0}, counts{0, 30})
			summary := (&results.Report{Score: s}).Summary("run")
			if s.Advice("it") == "" || !strings.Contains(summary, `"a", the most common class in the test, gets`) || *s.ByClass.MajorityAccuracy < 0.9 || s.Wrong < 0 || s.ByClass.Classes[1].Units < 0 {
				t.Fatalf("at noise %g:\n%s", sigma, summary)
			}
		}
	}
	s := released(random, 1e-3, counts{2700, 300}, counts{24, 6}, counts{})
	if want := "balanced accuracy 85.0 % ± 0.0 from noisy counts, over only 2 of 3 classes; chance level is 50 %"; s.Sentence() != want || s.Advice("it") != "" {
		t.Errorf("a good classifier gets %q and %q", s.Sentence(), s.Advice("it"))
	}
}

// Each stated error is the root mean square of the true one. The tolerance is five standard errors,
// so another seed fails with probability below 1e-5.
// Ignoring the correlation of the classes would overstate the accuracy's error 2.5 times.
func TestErrorsAreThoseOfTheNoise(t *testing.T) {
	const trials = 4000
	random := rand.New(rand.NewPCG(3, 4))
	classes := append(slices.Repeat([]counts{{400, 100}}, 9), counts{500, 500})
	squares := map[string]float64{}
	for range trials {
		s := released(random, 5, classes...)
		first := s.ByClass.Classes[0]
		squares["accuracy"] += square((*s.Accuracy - 4100.0/5500) / s.Error)
		squares["balanced accuracy"] += square((*s.ByClass.BalancedAccuracy - 0.77) / s.ByClass.Error)
		squares["recall"] += square((*first.Recall - 0.8) / first.Error)
		squares["units"] += square((first.Units - 500) / s.ByClass.Noise)
	}
	for name, sum := range squares {
		if ratio := math.Sqrt(sum / trials); math.Abs(ratio-1) > 5/math.Sqrt(2*trials) {
			t.Errorf("the error of %s is %.3f times the stated one", name, ratio)
		}
	}
}

func TestACountOfAnEarlierReleaseIsUnwrapped(t *testing.T) {
	m, err := plan.New(plan.Spec{Phase: "score", SampleRate: 1, Nominal: 300, NoiseMultiplier: 10, ClipNorm: task.ScoreNorm, Dim: task.ScoreDim, Steps: 1})
	if err != nil {
		t.Fatal(err)
	}
	l := &learner{mechanism: m, run: runOf(300, 2, 0, 1), noised: make([]int32, m.Dim)}
	if s := l.score(); s != nil {
		t.Errorf("before its release the score is %+v", s)
	}
	l.noised = []int32{int32(570 * m.Delta), int32(-8 * m.Delta)}
	if s := l.score(); l.noised[right] > 0 || math.Round(s.Right) != 570 || s.Wrong != 0 {
		t.Errorf("%v is read as %+v", l.noised, s)
	}
}

func TestErrorsWithoutNoiseAreBinomial(t *testing.T) {
	const total, class = 1000 * task.ScoreTotalWeight, 500 * task.ScoreClassWeight
	s := estimate([]float64{total, total, class, class, class, class}, 1e-6, []string{"a", "b"})
	addSampling(s)
	for i, ratio := range []float64{s.Error * math.Sqrt(8000), s.ByClass.Error * math.Sqrt(8000), s.ByClass.Classes[0].Error * math.Sqrt(4000)} {
		if math.Abs(ratio-1) > 0.01 {
			t.Errorf("error %d is %v times the binomial one", i, ratio)
		}
	}
}

// tested draws how many units of each class a classifier with these recalls gets right and wrong.
func tested(random *rand.Rand, units []int, recalls []float64) (classes []counts, accuracy, balanced float64) {
	var all float64
	for k, n := range units {
		var c counts
		for range n {
			if random.Float64() < recalls[k] {
				c[right]++
			} else {
				c[wrong]++
			}
		}
		classes = append(classes, c)
		accuracy += c[right]
		all += float64(n)
		balanced += c[right] / float64(n*len(units))
	}
	return classes, accuracy / all, balanced
}

// The intervals hold the accuracy on another test set that is as large, at least nine times in ten. One standard
// error does not, nor does the noise alone.
// The least coverage is 92 %, three standard errors above the bound.
func TestIntervalsCoverAnotherTestSet(t *testing.T) {
	random := rand.New(rand.NewPCG(5, 6))
	for name, c := range map[string]struct {
		units   []int
		recalls []float64
		sigma   float64
	}{
		"little noise":   {[]int{60, 60}, []float64{0.7, 0.8}, 0.3},
		"much noise":     {[]int{150, 150}, []float64{0.7, 0.8}, 10},
		"few units":      {[]int{14, 14}, []float64{0.5, 0.9}, 0.4},
		"nearly perfect": {[]int{50, 50}, []float64{0.99, 0.97}, 0.4},
		"a rare class":   {[]int{400, 20}, []float64{0.95, 0.4}, 0.4},
		"many classes":   {slices.Repeat([]int{15}, 20), slices.Repeat([]float64{0.9}, 20), 0.4},
	} {
		const trials = 2000
		covered := map[string]float64{}
		count := func(what string, i section.Interval, value float64) {
			if i[0] <= value && value <= i[1] {
				covered[what] += 1.0 / trials
			}
		}
		for range trials {
			classes, _, _ := tested(random, c.units, c.recalls)
			s := released(random, c.sigma, classes...)
			byNoise := section.IntervalZ * s.Error
			addSampling(s)
			other, accuracy, balanced := tested(random, c.units, c.recalls)
			count("accuracy", *s.Interval, accuracy)
			count("balanced", *s.ByClass.Interval, balanced)
			count("recall", *s.ByClass.Classes[1].Interval, other[1][right]/float64(c.units[1]))
			count("one error", section.Interval{*s.Accuracy - s.Error, *s.Accuracy + s.Error}, accuracy)
			count("noise alone", section.Interval{*s.Accuracy - byNoise, *s.Accuracy + byNoise}, accuracy)
		}
		t.Logf("%s: %.3f", name, []float64{covered["accuracy"], covered["balanced"], covered["recall"]})
		if min(covered["accuracy"], covered["balanced"], covered["recall"]) < 0.9 {
			t.Errorf("%s: the intervals cover %v", name, covered)
		}
		if covered["one error"] > 0.8 || name == "little noise" && covered["noise alone"] > 0.5 {
			t.Errorf("%s: narrower ones cover %v", name, covered)
		}
	}
}
