package compare

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"gonum.org/v1/gonum/stat"
	"gonum.org/v1/gonum/stat/distuv"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
)

// Claim is one of the paper's (arXiv 2406.05257), held against the grid.
type Claim struct {
	Claim   string `json:"claim"`
	Verdict string `json:"verdict"`
	Because string `json:"because"`
	// Differences are what the claim says is above some bound, at each setting that has the seeds for it.
	Differences []Difference `json:"differences,omitempty"`
}

// The verdicts.
const (
	Holds   = "holds"
	DoesNot = "does not hold"
	Untold  = "cannot be told at this size"
)

// Difference is one of mean accuracies, with its interval.
type Difference struct {
	Epsilon float64 `json:"epsilon"`
	Share   float64 `json:"share"`
	Mean    float64 `json:"mean"`
	Low     float64 `json:"low"`
	High    float64 `json:"high"`
}

const (
	// closeEnough is how far below full fine-tuning an accuracy is still close to it.
	closeEnough = 0.02
	// wrongVerdict is the chance that any of a claim's intervals misses its difference.
	wrongVerdict = 0.05
	// leastDeviation keeps seeds that agree to the last image from making an interval of no width.
	leastDeviation = 0.001
)

// contrast is a sum of rows' mean accuracies, each with a sign.
type contrast struct {
	at          Setting
	plus, minus []*Row
}

// judge holds each method that has DP-LoDA in it to the three claims. Its peer in full
// fine-tuning has the same additions.
func judge(rows []Row) []Claim {
	claims := []Claim{}
	for _, method := range distinct(rows, func(r Row) string { return r.Method }) {
		additions, ok := strings.CutPrefix(method, "loda")
		if !ok {
			continue
		}
		gains := against(rows, method, config.MethodDirect)
		claims = append(claims,
			verdict(method+" beats a classifier trained directly by DP-SGD", gains, 0),
			verdict(fmt.Sprintf("%s comes within %g points of full%s", method, 100*closeEnough, additions), against(rows, method, "full"+additions), -closeEnough),
			gainsMost(method, gains))
	}
	return claims
}

// gainsMost needs a gain: a method that only guesses also comes nearer to the direct classifier
// where that has too few images to learn.
func gainsMost(method string, gains []contrast) Claim {
	fewest, growth := fewestAgainstMost(gains)
	c := verdict(method+" gains more on the direct classifier with the fewest images than with the most", growth, 0)
	if ahead := verdict("", fewest, 0); ahead.Verdict != Holds && c.Verdict != DoesNot && len(growth) > 0 {
		c.Verdict, c.Because = ahead.Verdict, "for that it must be ahead with the fewest; "+ahead.Because
	}
	return c
}

// against is one method less another, wherever both have two seeds and none ended short.
func against(rows []Row, method, other string) (all []contrast) {
	for i := range rows {
		r := &rows[i]
		j := slices.IndexFunc(rows, func(o Row) bool { return o.Setting == Setting{other, r.Epsilon, r.Share} })
		if r.Method == method && j >= 0 && r.Deviation != nil && rows[j].Deviation != nil && !r.short() && !rows[j].short() {
			all = append(all, contrast{r.Setting, []*Row{r}, []*Row{&rows[j]}})
		}
	}
	return all
}

// fewestAgainstMost is for each ε the gain at the smallest share, and that less the gain at the largest.
func fewestAgainstMost(gains []contrast) (atFewest, growth []contrast) {
	for _, epsilon := range distinct(gains, func(c contrast) float64 { return c.at.Epsilon }) {
		own := slices.DeleteFunc(slices.Clone(gains), func(c contrast) bool { return c.at.Epsilon != epsilon })
		slices.SortFunc(own, func(a, b contrast) int { return cmp.Compare(a.at.Share, b.at.Share) })
		if fewest, most := own[0], own[len(own)-1]; len(own) > 1 {
			atFewest = append(atFewest, fewest)
			growth = append(growth, contrast{fewest.at, slices.Concat(fewest.plus, most.minus), slices.Concat(fewest.minus, most.plus)})
		}
	}
	return atFewest, growth
}

// verdict says whether all contrasts lie above a bound: one that lies below refutes the claim.
func verdict(claim string, contrasts []contrast, bound float64) Claim {
	c := Claim{Claim: claim, Verdict: Untold, Because: "the grid lacks the methods, shares or seeds for it"}
	if len(contrasts) == 0 {
		return c
	}
	above, below, least, most := 0, 0, math.Inf(1), math.Inf(-1)
	for _, contrast := range contrasts {
		d := contrast.interval(wrongVerdict / float64(len(contrasts)))
		switch {
		case d.Low > bound:
			above++
		case d.High < bound:
			below++
		}
		c.Differences, least, most = append(c.Differences, d), min(least, d.Mean), max(most, d.Mean)
	}
	switch {
	case below > 0:
		c.Verdict = DoesNot
	case above == len(contrasts):
		c.Verdict = Holds
	}
	c.Because = fmt.Sprintf("of %s, %d for it, %d against it, %d within the spread of the seeds; the difference is %+.1f",
		terminal.Count(len(contrasts), "setting"), above, below, len(contrasts)-above-below, 100*least)
	if most > least {
		c.Because += fmt.Sprintf(" to %+.1f", 100*most)
	}
	c.Because += " points"
	return c
}

// interval is Welch's, with the degrees of freedom of Satterthwaite (1946); it misses with
// probability miss.
func (c contrast) interval(miss float64) Difference {
	var mean, variance, spread float64
	for i, r := range slices.Concat(c.plus, c.minus) {
		all := r.accuracies()
		m, deviation := stat.MeanStdDev(all, nil)
		if i >= len(c.plus) {
			m = -m
		}
		n := float64(len(all))
		v := math.Pow(max(deviation, leastDeviation), 2) / n
		mean, variance, spread = mean+m, variance+v, spread+v*v/(n-1)
	}
	half := distuv.StudentsT{Sigma: 1, Nu: variance * variance / spread}.Quantile(1-miss/2) * math.Sqrt(variance)
	return Difference{c.at.Epsilon, c.at.Share, mean, mean - half, mean + half}
}

// Sentence is the claim with its verdict.
func (c Claim) Sentence() string { return fmt.Sprintf("%s: %s (%s).", c.Claim, c.Verdict, c.Because) }

// distinct are the values that items have, in the order of their first.
func distinct[T any, V comparable](items []T, of func(T) V) (values []V) {
	for _, item := range items {
		if v := of(item); !slices.Contains(values, v) {
			values = append(values, v)
		}
	}
	return values
}
