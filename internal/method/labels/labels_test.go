package labels

import (
	"encoding/csv"
	"math"
	"os"
	"slices"
	"strconv"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/phasetest"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// rows have the class first.
type rows []attributes.Row

func (r rows) values(column int) (names []string) {
	for _, row := range r {
		for len(names) <= int(row[column]) {
			names = append(names, strconv.Itoa(len(names)))
		}
	}
	return names
}

type learner struct {
	*phase.Fit
	estimator *estimator
}

// release takes so many steps of the phase in a run of this ε, with seeded noise.
func (r rows) release(t testing.TB, epsilon float64, steps, seed int) learner {
	run := &phase.Run{Spec: &config.RunSpec{Privacy: config.Privacy{Epsilon: epsilon, Delta: 1e-5}, Data: config.Data{NominalSize: len(r), Table: config.Table{Label: "label"}}}, Classes: r.values(0)}
	for j := 1; j < len(r[0]); j++ {
		run.Attributes = append(run.Attributes, attributes.Attribute{Name: strconv.Itoa(j), Values: r.values(j)})
	}
	classes, ids := make([]uint16, len(r)), make([]uint32, len(r))
	for i, row := range r {
		classes[i], ids[i] = uint16(row[0]), uint32(i)
	}
	data, err := dataset.NewMemory(1, 1, 1, run.Classes, make([]uint8, len(r)), classes)
	must(t, err)
	p, err := newPhase(run)
	must(t, err)
	m, noise := p.About().Mechanisms[0].WithHeadroom(), phasetest.Random(-seed)
	task, err := p.Task(m, &phase.Worker{Data: data, Units: dataset.EachImage(len(r)), Attributes: func(i int) attributes.Row { return r[i][1:] }})
	must(t, err)
	l, err := p.Learner(m, nil)
	must(t, err)
	for step := range uint64(steps) {
		sum := make([]int32, m.Dim+1)
		must(t, task.SetParameters(l.Parameters()))
		must(t, task.Accumulate(t.Context(), step, [32]byte{}, ids, sum))
		for i := range sum {
			sum[i] += int32(noise.Normal() * float64(m.SigmaInt))
		}
		must(t, l.Apply(step, sum[:m.Dim]))
	}
	return learner{l.(*phase.Fit), l.(*phase.Fit).Estimator.(*estimator)}
}

func (l learner) generator(t testing.TB) *sampler.Generator {
	content, err := l.Encode()
	must(t, err)
	g := &sampler.Generator{Classes: l.estimator.Classes}
	must(t, g.Attach([]sampler.Format{format}, new(sampler.Recipe), map[string][]byte{file: content}))
	return g
}

func drawn(g *sampler.Generator, n int) (r rows) {
	for i := range n {
		r = append(r, append(attributes.Row{int16(g.Class(i))}, g.Attributes(i)...))
	}
	return r
}

// distances are total variation distances, for each column and each pair of columns.
// invented is the share of a pair's synthetic values that no real row has.
func distances(real, synthetic rows) (single, pairs, invented []float64) {
	var widths []int
	for j := range real[0] {
		widths = append(widths, len(real.values(j)))
		for l := range j + 1 {
			width := widths[l]
			cells := make([][2]float64, widths[j]*width)
			for side, r := range []rows{real, synthetic} {
				for _, row := range r {
					cells[int(row[j])*width+int(row[l])][side] += 1 / float64(len(r))
				}
			}
			var distance, unseen float64
			for _, c := range cells {
				if distance += math.Abs(c[0]-c[1]) / 2; c[0] == 0 {
					unseen += c[1]
				}
			}
			if j == l {
				single = append(single, distance)
			} else {
				pairs, invented = append(pairs, distance), append(invented, unseen)
			}
		}
	}
	return single, pairs, invented
}

// clinic has a class, a sex, a finding of one sex, one that goes with it, one of class 1 alone, a rare one and an age.
func clinic(n int) (r rows) {
	random := phasetest.Random(1)
	coin := func(p float64) int16 { return int16(random.Float64() + p) }
	for range n {
		class, sex := coin(0.25), coin(0.5)
		finding := sex * coin(0.5)
		r = append(r, attributes.Row{class, sex, finding, coin(0.1 + 0.7*float64(finding)), class * coin(0.6), sex * coin(0.04), finding + coin(0.5) + coin(0.3)})
	}
	return r
}

func TestRowsHaveTheFrequenciesAndPairs(t *testing.T) {
	real, partly := clinic(10_000), clinic(20_000)
	for i, row := range partly {
		if i%2 == 0 { // two are unknown together, and one by itself
			row[2], row[3] = attributes.Unknown, attributes.Unknown
		}
		if i%3 == 0 {
			row[1] = attributes.Unknown
		}
	}
	for name, seen := range map[string]rows{"complete": real, "with unknown cells": partly} {
		single, pairs, invented := distances(real, drawn(seen.release(t, 10, steps, 1).generator(t), 20_000))
		// Independent labels would have 0.26 for the pairs, and 0.125 invented.
		if a, b, c := slices.Max(single), slices.Max(pairs), slices.Max(invented); a > 0.02 || b > 0.03 || c > 0.01 {
			t.Errorf("%s: frequencies are off by %.3f, pairs by %.3f, and %.3f are invented", name, a, b, c)
		}
	}
}

// Findings of one syndrome come together, so the rows that matter have the largest norms.
func TestManyRareFindings(t *testing.T) {
	testtier.Need(t, "2,016 pairs of labels")
	real, random := make(rows, 30_000), phasetest.Random(2)
	for i := range real {
		real[i] = make(attributes.Row, attributes.MaxLabels)
		for j := 1; j < len(real[i]); j++ {
			if p := random.Float64(); p < 0.01 || j/4 == i%20 && p < 0.8 {
				real[i][j] = 1
			}
		}
	}
	single, pairs, _ := distances(real, drawn(real.release(t, 10, steps, 1).generator(t), 30_000))
	if a, b := slices.Max(single), slices.Max(pairs); a > 0.01 || b > 0.02 { // independent findings would have 0.06
		t.Errorf("frequencies are off by %.3f, and pairs by %.3f", a, b)
	}
}

func TestAConditionChangesTheOtherLabels(t *testing.T) {
	real := clinic(20_000)
	g := real.release(t, 10, steps, 1).generator(t)
	for _, column := range []int{2, 5} {
		g.Where = slices.Repeat(attributes.Row{attributes.Unknown}, 6)
		g.Where[column-1] = 1
		group := slices.DeleteFunc(slices.Clone(real), func(row attributes.Row) bool { return row[column] != 1 })
		single, _, _ := distances(group, drawn(g, 4000))
		units, noise := g.Chain[0].(link).Matching(g.Where)
		if single[column] > 1e-9 || slices.Max(single) > 0.12 || math.Abs(total(units)-float64(len(group))) > 4*noise {
			t.Errorf("column %d: frequencies are off by %.3f, and %d units count as %.0f", column, single, len(group), units)
		}
	}
}

func TestMomentsAreThoseOfTheCentredRows(t *testing.T) {
	real := clinic(5000)
	for _, row := range real[:2000] {
		row[2] = attributes.Unknown
	}
	l := real.release(t, 10, steps, 1)
	restored := real.release(t, 10, 0, 1)
	must(t, restored.UnmarshalState(l.State()))
	m, e := restored.estimator.Moments(), l.estimator
	for _, row := range real {
		x := e.Schema.Centred(row[1:], e.row(m.Means, int(row[0])))
		for i := range m.Covariance {
			m.Covariance[i] -= x[i/e.width] * x[i%e.width] / float32(len(real))
		}
	}
	if worst := max(slices.Max(m.Covariance), -slices.Min(m.Covariance)); worst > 4*m.Noise || worst < m.Noise/2 || m.Noise > 0.01 {
		t.Errorf("the covariance is off by %v, with a noise of %v", worst, m.Noise)
	}
}

func TestEveryStepLeavesAModel(t *testing.T) {
	for _, epsilon := range []float64{0.5, 500} {
		for _, n := range []int{0, 1, radiusStep + 1, steps} {
			l := rows{{2, 1, 0, 3}, {0, attributes.Unknown, 0, 0}}.release(t, epsilon, n, 1)
			if got := drawn(l.generator(t), 3); len(got.values(0)) != 3 || l.Finish() != (n == steps) || math.IsNaN(total(l.estimator.Moments().Covariance)) {
				t.Errorf("ε %v, %d steps: rows %v, moments %v", epsilon, n, got, l.estimator.Moments())
			}
		}
	}
}

func TestTheFileHasTheSameBitsEverywhere(t *testing.T) {
	content, err := clinic(2000).release(t, 10, steps, 1).Encode()
	if hash := sampler.Hash(content)[:16]; err != nil || hash != "c769a014f353814a" {
		t.Errorf("the file has the hash %s (%v)", hash, err)
	}
}

func FuzzDecode(f *testing.F) {
	content, err := clinic(50).release(f, 10, 1, 1).Encode()
	must(f, err)
	f.Add(content)
	f.Fuzz(func(_ *testing.T, content []byte) {
		if l, err := decode(content); err == nil {
			row := l.Row(&sampler.Generator{Turn: sampler.ProportionalTurn(l.ClassCounts())}, 0)
			for _, column := range l.Table().Columns() {
				l.Table().Cell(column, 0, row)
			}
		}
	})
}

// BenchmarkTable measures on the CSV file DPLODA_LABELS, whose columns are the image, the class and further categories.
func BenchmarkTable(b *testing.B) {
	f, err := os.Open(os.Getenv("DPLODA_LABELS"))
	if err != nil {
		b.Skip("DPLODA_LABELS names no table")
	}
	defer f.Close()
	lines, err := csv.NewReader(f).ReadAll()
	must(b, err)
	real, values := make(rows, len(lines)-1), make([][]string, len(lines[0]))
	for i, line := range lines[1:] {
		for j, cell := range line[1:] {
			if !slices.Contains(values[j], cell) {
				values[j] = append(values[j], cell)
			}
			real[i] = append(real[i], int16(slices.Index(values[j], cell)))
		}
	}
	for _, epsilon := range []float64{1, 10, 100} {
		b.Run(strconv.Itoa(int(epsilon)), func(b *testing.B) {
			all := map[string][]float64{}
			for seed := 1; b.Loop(); seed++ {
				single, pairs, invented := distances(real, drawn(real.release(b, epsilon, steps, seed).generator(b), 30_000))
				all["column"], all["pair"], all["invented"] = append(all["column"], single...), append(all["pair"], pairs...), append(all["invented"], invented...)
			}
			for name, d := range all {
				b.ReportMetric(total(d)/float64(len(d)), name+"-mean")
				b.ReportMetric(slices.Max(d), name+"-max")
			}
		})
	}
}
