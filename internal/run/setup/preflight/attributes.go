package preflight

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/problem"
)

// countValues counts, for each value of each attribute, the units that have an image with it.
func (d Data) countValues() (units [][]int) {
	rows := dataset.AttributesOf(d.Images)
	for j, a := range d.Config.Attributes.Schema() {
		counts, lastUnit := make([]int, len(a.Values)), slices.Repeat([]int{-1}, len(a.Values))
		for unit := range d.Units.Len() {
			for _, i := range d.Units.Images(unit) {
				if level := rows(int(i))[j]; level != attributes.Unknown && lastUnit[level] != unit {
					lastUnit[level] = unit
					counts[level]++
				}
			}
		}
		units = append(units, counts)
	}
	return units
}

func (d Data) unitsAsValues() *problem.Problem {
	for j, a := range d.Config.Attributes.Schema() {
		if !d.Config.Public && a.Kind == attributes.Category && UnitsAreClasses(d.values[j]) {
			return &problem.Problem{
				Cause:    "most values of a label belong to a single unit, so they would publish who the units are",
				Evidence: fmt.Sprintf("%q", a.Name),
				Remedy:   "take that column out of data.attributes",
				Settings: problem.Keys("data.attributes"),
			}
		}
	}
	return nil
}

// absentValues only warns: after a refusal, every finished run would prove that somebody has each rare finding.
func (d Data) absentValues() (warnings problem.Notes) {
	for j, a := range d.Config.Attributes.Schema() {
		var absent []string
		for level, n := range d.values[j] {
			if n == 0 {
				absent = append(absent, fmt.Sprintf("%q", a.Values[level]))
			}
		}
		kind, remedy := problem.OneValue, "correct its entry in data.attributes, or leave it out"
		if a.Kind == attributes.Binary && d.values[j][0] == 0 &&
			slices.ContainsFunc(d.Config.Attributes, func(c attributes.Column) bool { return c.Name == a.Name && c.Level(c.Empty) != 0 }) {
			kind, remedy = problem.OnlyYes, "if its empty cells mean no, declare that (--empty no of 'dploda init')"
		}
		if absent != nil {
			warnings = append(warnings, kind.Errorf("WARNING: no image has %s as its label %q, so the run cannot learn what that looks like: %s", strings.Join(absent, " or "), a.Name, remedy))
		}
	}
	return warnings
}
