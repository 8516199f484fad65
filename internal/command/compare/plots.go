package compare

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"

	"github.com/dploda/dploda/internal/format/plots"
)

// plotPrefix begins the names of the plots' files.
const plotPrefix = "accuracy-by-"

var plotFile = regexp.MustCompile(`^` + plotPrefix + `(epsilon-at-share|size-at-epsilon)-[\d.]+(e[-+]\d+)?\.(png|svg)$`)

// figure is accuracy over one axis of the grid, at one value of the other.
type figure struct {
	Name, Title, Axis string
	SVG               []byte // once it is drawn

	methods []string
	rows    []Row
	x       func(Row) float64
}

// figures returns the figures that have something to show. An axis with a single value gets no figure, unless both axes
// have a single value.
func (r *Results) figures() (all []figure) {
	methods := distinct(r.Rows, func(r Row) string { return r.Method })
	epsilons, shares := distinct(r.Rows, func(r Row) float64 { return r.Epsilon }), distinct(r.Rows, func(r Row) float64 { return r.Share })
	add := func(f figure, of func(Row) bool) {
		f.methods, f.rows = methods, slices.DeleteFunc(slices.Clone(r.Rows), func(r Row) bool { return !of(r) || r.Mean == nil })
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
	return all
}

// plot has a line through each method's means, with bars from its worst seed to its best.
func (f *figure) plot() plots.Plot {
	p := plots.Plot{Title: f.Title, XLabel: f.Axis, YLabel: "accuracy, %"}
	rows := slices.SortedFunc(slices.Values(f.rows), func(a, b Row) int { return cmp.Compare(f.x(a), f.x(b)) })
	for _, method := range f.methods {
		s := plots.Series{Name: method}
		for _, r := range rows {
			if all := r.accuracies(); r.Method == method {
				s.Points = append(s.Points, plots.Point{X: f.x(r), Y: 100 * *r.Mean, Low: 100 * slices.Min(all), High: 100 * slices.Max(all)})
			}
		}
		p.Series = append(p.Series, s)
	}
	return p
}
