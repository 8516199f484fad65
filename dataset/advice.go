package dataset

import (
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/survey"
	"github.com/dploda/dploda/internal/format/terminal"
)

// A sign of people comes with a setting that groups them. An owner who follows it must not be refused in turn,
// so each is tried on the folder first.

// trial is a folder's training files, on which groupings are tried.
type trial struct {
	source Source
	files  *layout.Listing
}

// tried returns the signs with settings that work, or else with the advice to write a table.
func (t trial) tried(signs problem.List) problem.List {
	t.source.Layout.Manifest = "" // which has the present units
	for i, p := range signs {
		if g, advised := t.groupingOf(p.Settings); advised {
			signs[i] = t.try(p, g)
		}
	}
	return signs
}

func (t trial) groupingOf(settings []problem.Setting) (g Grouping, advised bool) {
	for _, s := range settings {
		switch {
		case s.Value == "":
		case s.Key == "data.units":
			g.File = filepath.Join(t.source.Folder, s.Value)
		case s.Key == "data.unit_column":
			g.Column = s.Value
		case s.Key == "data.unit_folder":
			g.Folder, _ = strconv.Atoi(s.Value) // survey has written a number
		case s.Key == "data.unit_tag":
			g.Tag = s.Value
		case s.Key == "data.unit_pattern":
			g.Pattern = s.Value
		}
	}
	return g, g != Grouping{}
}

func (t trial) try(p problem.Problem, g Grouping) problem.Problem {
	advised := p.Settings[len(p.Settings)-1]
	if apart := t.apartByClass(g); apart != "" {
		p.Evidence += fmt.Sprintf("; equal numbers are in several classes: if they are one person, set %s: %q, and if they begin anew in each class, data.unit_pattern: %q",
			advised.Key, advised.Value, apart)
		if units, err := t.group(g); err == nil && units.merged != nil {
			p.Evidence += "; the first also needs data.skip_checks: [grouping]"
		}
		p.Remedy = "say with data.unit_pattern whether equal numbers in two classes are one person, or " + survey.ListUnits
		p.Settings = problem.Keys("data.unit_pattern", "data.units")
		return p
	}
	err := t.refusal(g)
	if err == nil {
		return p
	}
	if g.EmptyIsOwn = true; g.File != "" && t.refusal(g) == nil {
		p.Settings = append(p.Settings, problem.Setting{Key: "data.unit_fallback", Value: "image"})
		return p
	}
	p.Evidence += fmt.Sprintf("; %s %s would be refused, since %v", advised.Key, terminal.Quote(advised.Value), err)
	p.Remedy = "correct that, or " + survey.ListUnits
	p.Settings = problem.Keys("data.units")
	return p
}

func (t trial) group(g Grouping) (*Units, error) {
	names := layout.Paths(t.files.Images)
	return g.ofFiles(roster{n: len(names), names: names, source: &t.source, root: t.files.Root, leftOut: t.others()})
}

// others returns the folder's training files that are not read.
func (t trial) others() (files []string) {
	l, err := t.source.list(Train)
	if err != nil {
		return nil // the folder has changed, which Tags reports
	}
	defer l.Close()
	read := map[string]bool{}
	for _, f := range t.files.Images {
		read[f.Path] = true
	}
	for _, f := range l.Images {
		if !read[f.Path] {
			files = append(files, f.Path)
		}
	}
	return files
}

// refusal returns why a run would refuse a grouping, or nil.
func (t trial) refusal(g Grouping) error {
	units, err := t.group(g)
	switch {
	case err != nil:
		return err
	case units.conflict != nil:
		return units.conflict
	case units.merged != nil && !units.merged.Minor:
		return errors.New(units.merged.Cause)
	case units.split != nil:
		return fmt.Errorf("%s (%s)", units.split[0].Cause, units.split[0].Evidence)
	case g.Pattern == "" && g.Folder == 0:
		return nil
	}
	test, err := t.source.list(Test)
	if err != nil {
		return nil // there are no test images to fit
	}
	defer test.Close()
	names := layout.Paths(test.Images)
	if _, err := g.named(roster{n: len(names), names: names}); err != nil {
		return fmt.Errorf("among the test images, %w", err)
	}
	return nil
}

// apartByClass returns a pattern that keeps the classes' units apart, if a grouping by names joins numbers that
// may begin anew in each class; else "".
func (t trial) apartByClass(g Grouping) string {
	var candidates []string
	switch {
	case g.Pattern != "":
		candidates = []string{"UNIT/" + g.Pattern, "UNIT/*/" + g.Pattern, strings.Replace(g.Pattern, "*", "UNIT", 1)}
	case g.Folder > 0:
		candidates = []string{path.Join("UNIT/UNIT", strings.Repeat("*/", g.Folder))}
	default:
		return ""
	}
	if mixed, beginsAnew := t.mixedUnits(g); mixed == 0 || !beginsAnew {
		return ""
	}
	for _, pattern := range candidates {
		apart := Grouping{Pattern: pattern}
		if mixed, _ := t.mixedUnits(apart); mixed == 0 && t.refusal(apart) == nil {
			return pattern
		}
	}
	return ""
}

// mixedUnits counts the units that have several classes. beginsAnew says that these hold most files of some class.
func (t trial) mixedUnits(g Grouping) (mixed int, beginsAnew bool) {
	units, err := t.group(g)
	if err != nil {
		return 0, false
	}
	surplus := map[int]int{} // of each class's files in such units, over its others
	for unit := range units.Len() {
		files := map[int]int{}
		for _, i := range units.Images(unit) {
			files[t.files.Images[i].Class]++
		}
		sign := -1
		if len(files) > 1 {
			sign = 1
			mixed++
		}
		for class, n := range files {
			surplus[class] += sign * n
		}
	}
	for _, n := range surplus {
		beginsAnew = beginsAnew || n > 0
	}
	return mixed, beginsAnew
}
