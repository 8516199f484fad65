// Package preflight checks, before the first charge, that a run on the transformed images can work.
// `init`, `run`, `compare` and a cluster's coordinators all call it. What it finds follows from
// private images without noise, and is for their owner alone.
package preflight

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/display/owner"
	"github.com/dploda/dploda/internal/display/terminal"
)

// Data are a config's training images as the run sees them.
type Data struct {
	Config config.Data
	Images dataset.Dataset
	Units  *dataset.Units

	census  dataset.Census
	regions regionCensus
	values  [][]int // see countValues
}

// problem is what a check found. Only the evidence holds names and counts.
type problem struct {
	cause, evidence, remedy string
	minor                   bool // it only warns
}

var checks = []struct {
	name string
	find func(Data) *problem
}{
	{config.CheckBlank, Data.blankImages},
	{config.CheckNominalSize, Data.fewUnits},
	{config.CheckEmptyClass, Data.emptyClass},
	{config.CheckEmptyClass, Data.emptyKind},
	{config.CheckUnitNames, Data.unitsAsClasses},
	{config.CheckUnitNames, Data.unitsAsValues},
	{config.CheckGrouping, Data.ungrouped},
	{config.CheckMasks, Data.masks},
	{config.CheckMasks, Data.misreadRegions},
	{config.CheckScouts, Data.scouts},
}

// refusal is the same for every check, so that logs do not tell which one failed.
const refusal = "the private images failed the check before the first charge, and nothing was spent: " +
	"data.transform (its window or background) makes them blank, they are far fewer than data.nominal_size declares, a class or a category has no image, the classes are the units, the units group nothing, the regions are implausible, or masks or scouts lie among them"

// Check returns an *owner.Error if a run would waste its budget or publish the names of units. For
// public images, and for the checks in data.skip_checks, it returns warnings instead.
func (d Data) Check() (warnings []string, err error) {
	if opened, ok := d.Images.(*dataset.Opened); ok {
		d.census = opened.Census(d.Units)
	}
	d.values, d.regions = d.countValues(), d.countRegions()
	var failed, summaries, details []string
	for _, c := range checks {
		p := c.find(d)
		if p == nil {
			continue
		}
		detail := fmt.Sprintf("%s (%s): %s", p.cause, p.evidence, p.remedy)
		if p.minor || d.Config.Public || slices.Contains(d.Config.SkipChecks, c.name) {
			warnings = append(warnings, "WARNING: "+detail)
			continue
		}
		failed, summaries, details = append(failed, c.name), append(summaries, p.cause+": "+p.remedy), append(details, detail)
	}
	warnings = slices.Concat(warnings, d.smallClasses(), d.absentValues(), d.aboutFiles(), d.aboutShapes())
	if failed == nil {
		return warnings, nil
	}
	overrule := fmt.Sprintf("\nNothing was spent. To go on all the same, set data.skip_checks: [%s] (--skip-checks of 'dploda init').", strings.Join(slices.Compact(failed), ", "))
	return warnings, &owner.Error{Public: refusal, Summary: strings.Join(summaries, "\n") + overrule, Detail: strings.Join(details, "\n") + overrule}
}

func (d Data) fewUnits() *problem {
	if d.Units.Len()*plan.SlackNominal >= d.Config.NominalSize {
		return nil
	}
	unit, remedy := "image", "declare about how many there are (--nominal-size), or check that this is the whole data folder"
	if d.Config.Grouped() {
		unit, remedy = "unit", "declare about how many units there are, not how many images (--nominal-size)"
	}
	return &problem{
		cause:    fmt.Sprintf("there are far fewer %ss than data.nominal_size declares, so the noise would drown them", unit),
		evidence: fmt.Sprintf("%s, and %s are declared", terminal.Count(d.Units.Len(), unit), terminal.Grouped(d.Config.NominalSize)),
		remedy:   remedy,
	}
}

func (d Data) emptyClass() *problem {
	units, _ := d.classSizes()
	if !slices.Contains(units, 0) {
		return nil
	}
	remedy := "correct its name in data.class_names (--class), or take it out and remove its folder"
	switch {
	case d.Config.Kind == config.KindFolder:
	case units[0] == 0:
		remedy = "labels count from 0, so subtract 1 from labels that begin at 1, and name only the classes that are left"
	default:
		remedy = "number the labels from 0 without a gap, and give data.class_names (--class) one name for each"
	}
	return &problem{cause: "a class has no image, so its share of the synthetic images would show nothing", evidence: d.classesOfSize(units, 0, 0), remedy: remedy}
}

// smallClass is the number of units below which it may tell of a person that a class is not empty.
const smallClass = 5

// smallClasses warns of what a run reveals by passing the check for empty classes.
func (d Data) smallClasses() []string {
	if d.Config.Public || slices.Contains(d.Config.SkipChecks, config.CheckEmptyClass) || d.unitsAsClasses() != nil {
		return nil
	}
	units, _ := d.classSizes()
	names, unit := d.classesOfSize(units, 1, smallClass-1), "image"
	if names == "" {
		return nil
	}
	if d.Config.Grouped() {
		unit = "unit"
	}
	return []string{fmt.Sprintf("WARNING: a class has fewer than %d %ss (%s), and a finished run proves, outside ε, that it is not empty: if that could tell of somebody, join it with another class, or set data.skip_checks: [%s]",
		smallClass, unit, names, config.CheckEmptyClass)}
}

// UnitsAreClasses reports, given the number of units in each class, whether most classes that have
// images hold a single unit. It needs no names, which may be spelt in any way.
func UnitsAreClasses(units []int) bool {
	single, several := 0, 0
	for _, n := range units {
		if n == 1 {
			single++
		} else if n > 1 {
			several++
		}
	}
	return single > several
}

func (d Data) unitsAsClasses() *problem {
	units, _ := d.classSizes()
	if d.Config.Public || !d.Config.Grouped() || !UnitsAreClasses(units) {
		return nil
	}
	return &problem{
		cause:    "most classes hold a single unit, so their names would publish who the units are",
		evidence: d.classesOfSize(units, 1, 1),
		remedy:   "take the classes from another folder or column than the units, for example with data.paths 'CLASS/*/*' (--paths) and data.unit_folder 1",
	}
}

// classSizes counts for each class the units that have an image of it, and their weight if each
// unit is divided among the classes of its images, as its contribution is.
func (d Data) classSizes() (units []int, weights []float64) {
	n := len(d.Images.Classes())
	units, weights = make([]int, n), make([]float64, n)
	lastUnit := slices.Repeat([]int{-1}, n)
	for unit := range d.Units.Len() {
		images := d.Units.Images(unit)
		for _, i := range images {
			label := d.Images.Label(int(i))
			weights[label] += 1 / float64(len(images))
			if lastUnit[label] != unit {
				lastUnit[label] = unit
				units[label]++
			}
		}
	}
	return units, weights
}

// classesOfSize names the first few classes that have from least to most units.
func (d Data) classesOfSize(units []int, least, most int) string {
	const listed = 3
	var names []string
	for label, name := range d.Images.Classes() {
		if least <= units[label] && units[label] <= most {
			names = append(names, fmt.Sprintf("%q", name))
		}
	}
	if len(names) > listed {
		names = append(names[:listed], fmt.Sprintf("and %d more", len(names)-listed))
	}
	return strings.Join(names, ", ")
}
