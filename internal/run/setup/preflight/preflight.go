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
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/owner"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runplan"
)

// Data are a config's images as the run sees them.
type Data struct {
	Config config.Data
	Images dataset.Dataset
	Units  *dataset.Units
	// Test is the owner's test set, if the run reads it. Its Units are then TestUnits.
	Test      dataset.Dataset
	TestUnits *dataset.Units
	Delta     float64
	// ReplaceOne says that neighbouring data sets differ by a replaced unit.
	ReplaceOne bool
	// OtherSitesUnits is the number of units that the other sites of a joint run declare.
	OtherSitesUnits int
	// ParallelCopies are the test images that are also trained on, where ε is spent on both sets in parallel.
	ParallelCopies int
	// Plan is the run's. Without it, the noise is not judged.
	Plan *runplan.Plan

	census  dataset.Census
	copies  dataset.Copies
	regions regionCensus
	values  [][]int // see countValues
}

// For returns the data of a run, without its Plan.
func For(spec *config.RunSpec, images dataset.Dataset, units *dataset.Units) Data {
	d := Data{Config: spec.Data, Images: images, Units: units, Delta: spec.Privacy.Delta, ReplaceOne: spec.Privacy.Adjacency == config.ReplaceOne}
	if s := spec.Sites; s != nil {
		d.OtherSitesUnits = s.Units() - s.Roster[s.Index()].Units
	}
	return d
}

// scope says which images a check looks at. The first two differ where the run reads one cohort of a folder.
type scope int

const (
	wholeFolder scope = 1 << iota
	ownCohort
	testSet // as well, by itself
)

var checks = []struct {
	name  string // in data.skip_checks; "" if nothing overrules it
	scope scope
	find  func(Data) problem.List
}{
	{config.CheckBlank, wholeFolder | ownCohort | testSet, one(Data.blankImages)},
	{config.CheckBlank, wholeFolder, one(Data.blankClass)},
	{config.CheckNominalSize, ownCohort, one(Data.fewUnits)},
	{config.CheckEmptyClass, wholeFolder, one(Data.emptyClass)},
	{config.CheckEmptyClass, wholeFolder, one(Data.emptyKind)},
	{config.CheckUnitNames, wholeFolder, one(Data.unitsAsClasses)},
	{config.CheckUnitNames, wholeFolder, one(Data.unitsAsValues)},
	{config.CheckGrouping, wholeFolder, one(Data.ungrouped)},
	{config.CheckGrouping, wholeFolder | testSet, one(Data.strangers)},
	{config.CheckPeople, wholeFolder | testSet, Data.people},
	{config.CheckPeople, wholeFolder, Data.peopleInBothSplits},
	{config.CheckCopies, wholeFolder | testSet, one(Data.equalCopies)},
	{config.CheckCopies, wholeFolder | testSet, one(Data.contradictions)},
	{"", ownCohort | testSet, one(Data.contradictionsUnderReplacing)},
	{config.CheckCopies, wholeFolder | testSet, one(Data.augmentedCopies)},
	{config.CheckCopies, ownCohort, one(Data.testCopies)},
	{config.CheckMasks, wholeFolder | ownCohort | testSet, one(Data.masks)},
	{config.CheckMasks, wholeFolder | ownCohort | testSet, one(Data.misreadRegions)},
	{config.CheckScouts, wholeFolder | ownCohort | testSet, one(Data.scouts)},
	{config.CheckDelta, ownCohort, one(Data.largeDelta)},
	{config.CheckNoise, ownCohort, one(Data.Noise)},
}

// one adapts a check that finds at most one problem.
func one(find func(Data) *problem.Problem) func(Data) problem.List {
	return func(d Data) problem.List {
		if p := find(d); p != nil {
			return problem.List{*p}
		}
		return nil
	}
}

// refusal is the same for every check, so that logs do not tell which one failed.
const refusal = "the private images failed the check before the first charge, and nothing was spent: " +
	"they would be protected less than ε says, or the budget would be wasted on them (docs/planning.md lists the checks)"

// Check returns an *owner.Error, caused by a problem.List, if a run would waste its budget, protect a person less than
// ε says or publish the names of units. For public images, and for the checks in data.skip_checks, it returns warnings.
func (d Data) Check() (warnings []string, err error) {
	notes, _, err := d.Advise()
	return notes.Texts(), err
}

// Advise checks as Check does, and also returns the warnings that propose a value, so that a command names its flag.
func (d Data) Advise() (warnings problem.Notes, advised problem.List, err error) {
	folder, isCohort := d.wholeFolder()
	test, tested := d.testSet()
	if tested {
		folder.Test, folder.TestUnits = test.Images, test.Units
	}
	folder.countCopies()
	folder.count()
	if isCohort {
		d.count()
	} else {
		d = folder
	}
	enforced := d.Config.EnforcedChecks()
	var failed problem.List
	for _, c := range checks {
		var found problem.List
		if c.scope&wholeFolder != 0 || !isCohort {
			found = c.find(folder)
		}
		if c.scope&ownCohort != 0 && isCohort && !refuses(found) {
			if own := c.find(d); own != nil {
				found = own
			}
		}
		if c.scope&testSet != 0 && tested && !refuses(found) {
			if own := inTestSet(c.find(test)); found == nil || refuses(own) {
				found = own
			}
		}
		for _, p := range found {
			if p.Minor || c.name != "" && !slices.Contains(enforced, c.name) {
				kind := p.Kind()
				kind.Check = c.name
				warnings = append(warnings, kind.New("WARNING: "+p.Detail()))
				if len(p.Settings) > 0 && p.Settings[0].Value != "" {
					advised = append(advised, p)
				}
				continue
			}
			p.Check = c.name
			failed = append(failed, p)
		}
	}
	warnings = slices.Concat(warnings, d.smallClasses(), d.absentClasses(folder), d.absentValues(), d.aboutFiles(), d.aboutShapes())
	if failed == nil {
		return warnings, advised, nil
	}
	return warnings, advised, &owner.Error{Public: refusal, Summary: failed.Error(), Detail: failed.Detail(), Cause: failed}
}

// wholeFolder returns the data with the units of all cohorts, and reports whether the run reads only one of these.
func (d Data) wholeFolder() (_ Data, isCohort bool) {
	opened, ok := d.Images.(*dataset.Opened)
	if !ok {
		return d, false
	}
	d.Images, d.Units = opened.Whole(d.Units)
	return d, d.Images != opened
}

func refuses(found problem.List) bool {
	return slices.ContainsFunc(found, func(p problem.Problem) bool { return !p.Minor })
}

func (d *Data) countCopies() {
	if opened, ok := d.Images.(*dataset.Opened); ok {
		d.copies = opened.Copies(d.Units)
	}
}

// count counts what several checks look at.
func (d *Data) count() {
	if opened, ok := d.Images.(*dataset.Opened); ok {
		d.census = opened.Census(d.Units)
	}
	d.values = d.countValues()
	d.regions = d.countRegions()
}

// absentClasses names the classes that only other cohorts of the folder have.
func (d Data) absentClasses(folder Data) problem.Notes {
	units, _ := d.classSizes()
	inFolder, _ := folder.classSizes()
	for label, n := range inFolder {
		if n == 0 {
			units[label] = -1 // emptyClass names these
		}
	}
	names := d.classesOfSize(units, 0, 0)
	if names == "" {
		return nil
	}
	return problem.Notes{problem.EmptyClass.Errorf("the cohort has no image of %s, so this run learns nothing of that: "+
		"draw from it together with the earlier runs, by repeating --run of 'dploda sample'", names)}
}

func (d Data) fewUnits() *problem.Problem {
	if d.Units.Len()*plan.SlackNominal >= d.Config.NominalSize {
		return nil
	}
	unit, remedy := "image", "declare about how many there are, or check that this is the whole data folder"
	if d.Config.Grouped() {
		unit, remedy = "unit", "declare about how many units there are, not how many images"
	}
	return &problem.Problem{
		Cause:    fmt.Sprintf("there are far fewer %ss than data.nominal_size declares, so the noise would drown them", unit),
		Evidence: fmt.Sprintf("%s, and %s are declared", terminal.Count(d.Units.Len(), unit), terminal.Grouped(d.Config.NominalSize)),
		Remedy:   remedy,
		Settings: problem.Keys("data.nominal_size"),
	}
}

func (d Data) emptyClass() *problem.Problem {
	d.Units = dataset.EachImage(d.Images.Len()) // also those that are left out as copies, which another check names
	units, _ := d.classSizes()
	if !slices.Contains(units, 0) {
		return nil
	}
	remedy := "correct its name in data.class_names, or take it out and remove its folder"
	switch {
	case d.Config.Kind == config.KindFolder:
	case units[0] == 0:
		remedy = "labels count from 0, so subtract 1 from labels that begin at 1, and name only the classes that are left"
	default:
		remedy = "number the labels from 0 without a gap, and give data.class_names one name for each"
	}
	return &problem.Problem{Cause: "a class has no image, so its part of the synthetic images would show nothing", Evidence: d.classesOfSize(units, 0, 0), Remedy: remedy,
		Settings: problem.Keys("data.class_names")}
}

// smallClass is the number of units below which it may tell of a person that a class is not empty.
const smallClass = 5

// smallClasses warns of what a run reveals by passing the check for empty classes.
func (d Data) smallClasses() problem.Notes {
	if !slices.Contains(d.Config.EnforcedChecks(), config.CheckEmptyClass) || d.unitsAsClasses() != nil {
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
	return problem.Notes{problem.SmallClass.Errorf("WARNING: a class has fewer than %d %ss (%s), and a finished run reveals that this class is not empty, which ε does not cover: if that could identify somebody, merge it with another class, or set data.skip_checks: [%s]",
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

func (d Data) unitsAsClasses() *problem.Problem {
	units, _ := d.classSizes()
	if d.Config.Public || !d.Config.Grouped() || !UnitsAreClasses(units) {
		return nil
	}
	return &problem.Problem{
		Cause:    "most classes hold a single unit, so their names would publish who the units are",
		Evidence: d.classesOfSize(units, 1, 1),
		Remedy:   "take the classes from another folder or column than the units, for example with data.paths 'CLASS/*/*' and data.unit_folder 1",
		Settings: problem.Keys("data.paths", "data.unit_folder"),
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
