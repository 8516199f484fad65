package roc

import (
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"gonum.org/v1/gonum/stat/distuv"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/phase/linearmodel"
	"github.com/dploda/dploda/internal/phase/section"
)

func label(values int) linearmodel.Label {
	l := linearmodel.Label{Name: "of " + strconv.Itoa(values)}
	for value := range values {
		l.Values = append(l.Values, "value "+strconv.Itoa(value))
	}
	return l
}

// The expected values are those of scikit-learn's roc_auc_score, and of the largest tpr of roc_curve whose fpr is at most 0.2.
func TestExactFiguresCountTiesAndSkipUnknownValues(t *testing.T) {
	scores := []float32{0.1, 0.2, 0.4, 0.4, 0.7, 0.3, 0.4, 0.6, 0.9, 0.99}
	values := []int16{0, 0, 0, 0, 0, 1, 1, 1, 1, attributes.Unknown}
	var probabilities [][][]float32
	var truth []attributes.Row
	for i, p := range scores {
		probabilities = append(probabilities, [][]float32{{1 - p, p}, {0.5, 0.5}})
		truth = append(truth, attributes.Row{values[i], 0})
	}
	rows := Exact([]linearmodel.Label{label(2), label(2)}, probabilities, truth, 0.8).Rows
	for value, sensitivity := range []float64{0.4, 0.5} {
		row := rows[value]
		if math.Abs(row.AUC.Value-0.7) > 1e-12 || row.Sensitivity.Value != sensitivity {
			t.Errorf("value %d has an AUC of %v and a sensitivity of %v", value, row.AUC.Value, row.Sensitivity.Value)
		}
	}
	if row := rows[1]; *row.Threshold != 0.6 || row.With != 4 || row.Without != 5 {
		t.Errorf("the threshold is %v, on %v and %v images", *row.Threshold, row.With, row.Without)
	}
	if rows[2].AUC != nil || rows[3].Sensitivity != nil {
		t.Error("a label of which one value occurs has figures")
	}
}

// This is the sensitivity on which the charge rests. A vector that is too long would be clipped, and bias the figures.
func TestAnAnswerAddsAVectorOfTheNorm(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	odd := []float32{0, 1, float32(math.NaN()), float32(math.Inf(1)), -1}
	for range 200 {
		var h Histograms
		var probabilities [][]float32
		var truth attributes.Row
		for range 1 + random.IntN(5) {
			values := 2 + random.IntN(12)
			p := make([]float32, values)
			for i := range p {
				p[i] = random.Float32()
			}
			p[random.IntN(values)] = odd[random.IntN(len(odd))]
			h = append(h, label(values))
			probabilities = append(probabilities, p)
			truth = append(truth, int16(random.IntN(values)))
		}
		vector := make([]float32, h.Dim())
		h.Add(vector, 1, probabilities, truth)
		if norm := linalg.Norm(vector); linalg.Abs(norm-Norm) > 1e-5 {
			t.Fatalf("the labels %v give a norm of %v", h, norm)
		}
		truth[0] = attributes.Unknown
		clear(vector)
		h.Add(vector, 1, probabilities, truth)
		if slices.Max(vector[:h[:1].Dim()]) != 0 {
			t.Fatal("an unknown value is counted")
		}
	}
}

// A population has normal log odds of a value, with the same spread among those with and without it.
type population struct {
	distance, spread float64 // the first in standard deviations
	with, without    int
	sigma            float64
}

func (p population) estimate(random *rand.Rand) []section.Curve {
	h := Histograms{label(2)}
	vector := make([]float32, h.Dim())
	for i := range p.with + p.without {
		value := int16(0)
		if i < p.with {
			value = 1
		}
		logit := p.spread * (random.NormFloat64() + p.distance*(float64(value)-0.5))
		probability := float32(1 / (1 + math.Exp(-logit)))
		h.Add(vector, 1, [][]float32{{1 - probability, probability}}, attributes.Row{value})
	}
	sum := make([]float64, len(vector))
	for i, v := range vector {
		sum[i] = float64(v) + p.sigma*random.NormFloat64()
	}
	return h.Estimate(sum, p.sigma, 0.9).Rows
}

func TestTheIntervalsHoldTheTrueFigures(t *testing.T) {
	const trials = 200
	random := rand.New(rand.NewPCG(3, 4))
	for _, p := range []population{
		{distance: 1.5, spread: 3, with: 30, without: 90, sigma: 1},
		{distance: 1.5, spread: 1, with: 500, without: 500, sigma: 1},
		{distance: 3, spread: 3.5, with: 500, without: 500, sigma: 1},
		{distance: 0, spread: 2, with: 300, without: 300, sigma: 14},
		{distance: 2, spread: 2.5, with: 300, without: 1000, sigma: 14},
	} {
		auc := distuv.UnitNormal.CDF(p.distance / math.Sqrt2)
		sensitivity := distuv.UnitNormal.CDF(p.distance - distuv.UnitNormal.Quantile(0.9))
		var missed [2]int
		var mean, width float64
		for range trials {
			for _, row := range p.estimate(random) {
				if row.AUC == nil {
					t.Fatalf("%+v has no figures", p)
				}
				if !holds(row.AUC, auc) {
					missed[0]++
				}
				if !holds(row.Sensitivity, sensitivity) {
					missed[1]++
				}
				mean += row.AUC.Value / (2 * trials)
				width += (row.AUC.Interval[1] - row.AUC.Interval[0]) / (2 * trials)
			}
		}
		// An interval may miss once in a hundred. The two rows of a trial tend to miss together.
		if max(missed[0], missed[1]) > 2*trials*25/1000 || math.Abs(mean-auc) > 0.03 || width > 0.6 {
			t.Errorf("%+v: %d of %d rows miss; the AUC of %.3f is estimated as %.3f, within %.2f", p, missed, 2*trials, auc, mean, width)
		}
	}
}

func holds(f *section.Figure, truth float64) bool {
	return f.Interval[0] <= truth && truth <= f.Interval[1]
}

func TestNoiseAloneGivesNoFigures(t *testing.T) {
	for _, row := range (population{spread: 1, with: 3, without: 500, sigma: 5}).estimate(rand.New(rand.NewPCG(5, 6))) {
		if row.AUC != nil || row.Sensitivity != nil {
			t.Errorf("three units under a noise of five give %+v", row)
		}
	}
}
