package compare

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/format/plots"
)

// plotPrefix begins the names of the plots' files.
const plotPrefix = "accuracy-by-"

// plotFile matches only names that a user is unlikely to choose, since stale plots are deleted.
var plotFile = regexp.MustCompile(`^` + plotPrefix + `((epsilon-at-share|size-at-epsilon)-[\d.]+(e[-+]\d+)?|[\w.]+\.sweep)\.(png|svg)$`)

// figure is accuracy over one axis of the grid, at one value of the other.
type figure struct {
	Name, Title, Axis string
	SVG               []byte // once it is drawn

	series []string // the names of the lines, so that each has one colour in all figures
	rows   []Row
	x      func(Row) float64
	line   func(Row) string
}

// figures returns the figures that have something to show. An axis with a single value gets no figure, unless both axes
// have a single value.
func (r *Results) figures() (all []figure) {
	epsilons, shares := distinct(r.Rows, func(r Row) float64 { return r.Epsilon }), distinct(r.Rows, func(r Row) float64 { return r.Share })
	add := func(f figure, of func(Row) bool) {
		if f.line == nil {
			f.line = func(r Row) string { return r.Method }
		}
		f.series, f.rows = distinct(r.Rows, f.line), slices.DeleteFunc(slices.Clone(r.Rows), func(r Row) bool { return !of(r) || r.Mean == nil })
		if len(f.rows) > 0 {
			all = append(all, f)
		}
	}
	for _, share := range shares {
		if len(epsilons) > 1 || len(shares) == 1 {
			add(figure{
				Name: fmt.Sprintf("%sepsilon-at-share-%g", plotPrefix, share), Title: fmt.Sprintf("%s, %d private %s", r.Name, r.nominal(share), r.Unit),
				Axis: "ε", x: func(r Row) float64 { return r.Epsilon },
			}, func(r Row) bool { return r.Share == share })
		}
	}
	for _, epsilon := range epsilons {
		if len(shares) > 1 {
			add(figure{
				Name: fmt.Sprintf("%ssize-at-epsilon-%g", plotPrefix, epsilon), Title: fmt.Sprintf("%s, ε = %g", r.Name, epsilon),
				Axis: "private " + r.Unit, x: func(r Row) float64 { return float64(r.Nominal) },
			}, func(r Row) bool { return r.Epsilon == epsilon })
		}
	}
	for _, key := range r.Swept {
		x := func(r Row) float64 { x, _ := strconv.ParseFloat(fmt.Sprintf("%s", r.Values[key]), 64); return x }
		if slices.Contains(budgetKeys[:2], key) || slices.ContainsFunc(r.Rows, func(r Row) bool { return !(x(r) > 0) }) {
			continue // the axis is logarithmic
		}
		add(figure{Name: plotPrefix + key + ".sweep", Title: r.Name, Axis: key, x: x, line: func(row Row) string {
			others := []string{fmt.Sprintf("ε = %g", row.Epsilon)}
			for _, other := range r.Swept {
				if other != key && other != budgetKeys[0] {
					others = append(others, fmt.Sprintf("%s=%s", other, row.Values[other]))
				}
			}
			return strings.Join(others, " ")
		}}, func(Row) bool { return true })
	}
	return all
}

// plot has a line through the means of each series, with bars from its worst seed to its best.
func (f *figure) plot() plots.Plot {
	p := plots.Plot{Title: f.Title, XLabel: f.Axis, YLabel: "accuracy, %"}
	rows := slices.SortedFunc(slices.Values(f.rows), func(a, b Row) int { return cmp.Compare(f.x(a), f.x(b)) })
	for _, method := range f.series {
		s := plots.Series{Name: method}
		for _, r := range rows {
			if all := r.accuracies(); f.line(r) == method {
				s.Points = append(s.Points, plots.Point{X: f.x(r), Y: 100 * *r.Mean, Low: 100 * slices.Min(all), High: 100 * slices.Max(all)})
			}
		}
		p.Series = append(p.Series, s)
	}
	return p
}
