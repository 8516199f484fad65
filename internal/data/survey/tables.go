package survey

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/archive"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/table"
	"github.com/dploda/dploda/internal/format/terminal"
)

// tablesOf returns the files that may be tables of labels. It skips text and JSON files that are named like an image,
// which are its sidecars, and a compressed table whose unpacked copy lies beside it.
func tablesOf(all []datadir.File) (tables []string) {
	stems, there := map[string]bool{}, map[string]bool{}
	for _, f := range all {
		there[f.Path] = true
		if datadir.MayBeImage(f.Path) {
			stems[layout.Stem(path.Base(f.Path))], stems[path.Base(f.Path)] = true, true
		}
	}
	for _, f := range all {
		unpacked := table.Unpacked(f.Path)
		if unpacked != f.Path && there[unpacked] {
			continue
		}
		if f.Unusable == "" && (datadir.IsTable(f.Path) || maybeTable.MatchString(unpacked) && !stems[layout.Stem(path.Base(f.Path))]) {
			tables = append(tables, f.Path)
		}
	}
	return tables
}

var maybeTable = regexp.MustCompile(`(?i)\.(json|txt|lst|parquet|xls|ods|xml)$`)

// maxTables is how many tables are tried.
const maxTables = 100

// tableSurvey looks for the table of labels in a folder.
type tableSurvey struct {
	datadir.Dir
	known     layout.Layout
	images    []datadir.File
	tables    []string
	hasTrain  bool // a folder has a name such as train
	annotated bool // boxes are read
}

// proposeTable looks for a table beside the images that gives each a class, and says whether
// there is one.
func proposeTable(t datadir.Dir, p *Proposal, all []datadir.File, tables []string) (found bool, err error) {
	s := tableSurvey{Dir: t, known: p.Layout, annotated: p.Annotations != nil, tables: tables[:min(len(tables), maxTables)]}
	s.images = slices.DeleteFunc(slices.Clone(all), func(f datadir.File) bool { return !datadir.MayBeImage(f.Path) })
	s.hasTrain = slices.ContainsFunc(s.folderNames(), layout.TrainFolder.MatchString)
	if s.known.Table.Version = table.Version; len(s.known.Join) > 0 {
		if err := s.arrangeTables(p); err != nil {
			return false, fmt.Errorf("%s: %w", t.Where, err)
		}
	}
	tables = slices.DeleteFunc(slices.Clone(s.tables), func(file string) bool {
		return slices.Contains(p.Layout.Split.TestTables, file) || noLabelTable.MatchString(path.Base(file)) || slices.ContainsFunc(strings.Split(path.Dir(file), "/"), s.heldOut)
	})
	if given := s.known.Table.File; given != "" {
		tables = []string{path.Clean(strings.ReplaceAll(given, `\`, "/"))}
	}
	var sensible []*Proposal
	var notes []string
	for _, file := range tables {
		one, note := s.try(file)
		if one != nil {
			sensible = append(sensible, one)
		} else if datadir.IsTable(file) || (p.Layout.Table != (layout.Table{}) || s.isTableInCodePage(file, note)) && !datadir.IsBoilerplate(file) {
			notes = append(notes, note)
		}
	}
	if labelled := slices.DeleteFunc(slices.Clone(sensible), func(one *Proposal) bool { return one.lacksLabel }); len(labelled) > 0 {
		sensible = labelled
	}
	if others := slices.DeleteFunc(slices.Clone(sensible), func(one *Proposal) bool { return isTestTable(one.Layout.Table.File) }); len(others) > 0 {
		sensible = others
	}
	if ofImages := slices.DeleteFunc(slices.Clone(sensible), func(one *Proposal) bool { return one.Layout.Table.NamesGroups() }); len(ofImages) > 0 {
		sensible = ofImages
	}
	switch len(sensible) {
	case 0:
		if notes != nil {
			return false, problem.NoClassFolders.Errorf("%s has no folder for each class, and no table that gives the images classes: %s%s", t.Where, strings.Join(notes, "; "), s.adviceOnTables())
		}
		return false, nil
	case 1:
	default:
		var files []string
		for _, one := range sensible {
			files = append(files, one.Layout.Table.File)
		}
		p.ask(problem.UnclearTable, "%s may give the images their classes: say with --table (data.table.file) which", layout.Joined(files))
	}
	one := sensible[0]
	p.Layout.Table, p.Layout.Split, p.Classes = one.Layout.Table, one.Layout.Split, one.Classes
	p.Questions, p.Remarks = append(p.Questions, one.Questions...), append(p.Remarks, one.Remarks...)
	if sheet := s.known.Table.Sheet; sheet != "" && one.isText {
		p.ask(problem.NoEffect("sheet"), "--sheet is for a workbook, which %s is not: leave it out", p.Layout.Table.File)
	}
	s.findTestTables(p)
	s.askAboutFolders(p)
	if err := s.proposeLabels(p); err != nil {
		return false, err
	}
	s.settle(p)
	return true, nil
}

// isTableInCodePage reports whether a file that could not be read because of its encoding seems to list images. note is
// the error from reading it.
func (s tableSurvey) isTableInCodePage(file, note string) bool {
	return strings.HasSuffix(note, table.NotText) && slices.ContainsFunc(sample(layout.Paths(s.images), 100), func(image string) bool {
		return bytes.Contains(head(s.Dir, file), []byte(layout.Stem(path.Base(image))))
	})
}

// adviceOnTables names the flags that the owner has not given yet.
func (s tableSurvey) adviceOnTables() string {
	switch given := s.known.Table; {
	case given.File == "" && given.Label == "":
		return "; say with --table and --label (data.table) where the classes stand"
	case given.File == "":
		return "; say with --table (data.table.file) where the labels stand"
	case given.Label == "":
		return "; say with --label (data.table.label) where the classes stand"
	}
	return ""
}

// noLabelTable matches tables such as sample_submission.csv, which competitions put beside the table of labels.
var noLabelTable = regexp.MustCompile(`(?i)^(.*[^a-z])?(sample|submission|test)([^a-z].*)?$`)

func isTestTable(file string) bool {
	return slices.ContainsFunc(nonLetters.Split(layout.Stem(path.Base(file)), -1), heldOutValue.MatchString) && !layout.TrainFolder.MatchString(path.Base(file))
}

var (
	nonLetters  = regexp.MustCompile(`[^A-Za-z]+`)
	shardNumber = regexp.MustCompile(`([-_])\d{2,}([-_].*)?$`)
)

// folderNames are the names of all folders that images lie in or below.
func (s tableSurvey) folderNames() []string {
	names := map[string]bool{}
	for _, f := range s.images {
		for name := range strings.SplitSeq(path.Dir(f.Path), "/") {
			names[name] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// heldOut reports whether a folder is surely held out. A name that merely contains a word such as test counts only if
// there is also a folder such as train.
func (s tableSurvey) heldOut(name string) bool {
	return heldOutValue.MatchString(shardNumber.ReplaceAllString(name, "")) || s.hasTrain && layout.IsHeldOut(name)
}

// try reads a file as the table of the images in its own folder or, if it names none of them, of all images. If that
// fails, p is nil and note says why.
func (s tableSurvey) try(file string) (p *Proposal, note string) {
	note = file + " names no images that are there"
	for _, folder := range slices.Compact([]string{path.Dir(file), "."}) {
		split := &Proposal{Layout: s.known}
		split.declare(layout.GuessTableSplit(s.Dir, s.images, folder, file, s.heldOut))
		var mine []string
		for _, f := range s.images {
			if split.Layout.Split.Trains(path.Dir(f.Path)) {
				mine = append(mine, f.Path)
			}
		}
		if mine == nil && folder != "." {
			continue
		}
		sheets, err := s.read(file, layout.NewMatcher(mine, nil))
		if err != nil {
			return nil, fmt.Sprintf("%s: %v", file, err)
		}
		var sensible []string
		for _, facts := range sheets {
			if facts, err = s.join(facts); err != nil {
				return nil, fmt.Sprintf("%s: %v", file, err)
			}
			if one := facts.propose(s.known.Table); one == nil {
				note = fmt.Sprintf("%s has no column of classes among %s", file, strings.Join(facts.names(), ", "))
				if slices.ContainsFunc(facts.names(), func(name string) bool {
					return labelName.MatchString(plain(name)) || measureName.MatchString(plain(name))
				}) {
					note += " (measurements need a few ranges, as in --label age --bins age=40,60)"
				}
			} else {
				one.isText = facts.source.Sheets == nil
				if !s.annotated {
					facts.mentionBoxes(one, s.known.Table.Label != "")
				}
				p, sensible = cmp.Or(p, one), append(sensible, facts.spec.Sheet)
			}
		}
		if len(sensible) > 1 {
			p.ask(problem.UnclearTable, "the sheets %s of %s may give the images their classes: say with --sheet (data.table.sheet) which", layout.Joined(layout.Quoted(sensible)), file)
		}
		if p != nil {
			byRow := p.Layout.Split
			if p.Layout.Split = split.Layout.Split; p.Layout.Split.TestColumn == "" {
				p.Layout.Split.TestColumn, p.Layout.Split.TestValues = byRow.TestColumn, byRow.TestValues
			}
			if s.known.Archives == archive.Folders && s.known.Split.Test == nil {
				for i, pattern := range p.Layout.Split.Test { // there may be hundreds of numbered shards
					p.Layout.Split.Test[i] = shardNumber.ReplaceAllString(pattern, "$1*")
				}
				p.Layout.Split.Test = slices.Compact(p.Layout.Split.Test)
			}
			return p, ""
		}
	}
	return nil, note
}

// read returns the facts of a table, or of each sheet of a workbook, that names images.
func (s tableSurvey) read(file string, m *layout.Matcher) (all []*tableFacts, err error) {
	spec := s.known.Table
	spec.File = file
	facts, err := s.readSheet(spec, m)
	if err != nil {
		return nil, err
	}
	all = append(all, facts)
	if sheets := facts.source.Sheets; spec.Sheet == "" && len(sheets) > 1 {
		facts.spec.Sheet = sheets[0]
		for _, spec.Sheet = range sheets[1:] {
			if facts, err := s.readSheet(spec, m); err == nil {
				all = append(all, facts)
			}
		}
	}
	return slices.DeleteFunc(all, func(f *tableFacts) bool { return f.image < 0 }), nil
}

// readSheet finds the column of the images, and whether the first line is a header.
func (s tableSurvey) readSheet(spec layout.Table, m *layout.Matcher) (*tableFacts, error) {
	rows, err := layout.OpenTable(s.Dir, spec.Format(spec.File))
	if err != nil {
		return nil, err
	}
	if !spec.NoHeader && len(rows.Columns) == 1 && rows.Separator != "" && m.Find(rows.Columns[0]) == layout.None && strings.Contains(rows.Columns[0], " ") {
		spec.NoHeader, spec.Separator = true, " "
		return s.readSheet(spec, m)
	}
	f, err := countValues(rows)
	if err != nil {
		return nil, err
	}
	if f.image, f.rival = rows.Column(spec.Image), -1; spec.Image == "" || f.image < 0 {
		f.image, f.rival = layout.ImageColumn(rows, m, -1)
	}
	if f.spec = spec; spec.Match == "" {
		if i := layout.NumberColumn(rows, m, f.image, -1); i >= 0 && (spec.Image == "" || i == f.image) {
			f.image, f.rival, f.spec.Match, m = i, -1, layout.ByNumber, m.ByNumber()
		}
	}
	s.findGroupRows(f, m)
	if f.image < 0 {
		return f, nil
	}
	// The first line is data if it names an image. That image may be missing, so an image's ending counts too.
	name := rows.Columns[f.image]
	if !spec.NoHeader && (rows.Separator != "" || rows.Sheets != nil) && (m.Find(name) != layout.None || imageEnding.MatchString(name)) {
		spec.NoHeader, spec.Separator = true, rows.Separator
		return s.readSheet(spec, m)
	}
	f.spec.Image = cmp.Or(spec.Image, name)
	return f, nil
}

var imageEnding = regexp.MustCompile(`(?i)\.(png|jpe?g|tiff?|bmp|webp|gif|dcm|p[bgp]m|(nii|img)(\.gz)?)$`)

// findTestTables declares the tables with names such as test.csv, if they name images in the training folder or label
// the images in a held-out folder.
func (s tableSurvey) findTestTables(p *Proposal) {
	split := &p.Layout.Split
	m := layout.NewMatcher(layout.Paths(s.images), nil)
	if p.Layout.Table.Match == layout.ByNumber {
		m = m.ByNumber()
	}
	find := m.Find
	if p.Layout.Table.NamesGroups() {
		groups := p.Layout.Table.Groups(s.Dir, layout.Paths(s.images))
		find = func(cell string) int {
			if found := groups.Find(cell); found != nil {
				return groups.Images[found[0]][0]
			}
			return layout.None
		}
	}
	for _, file := range s.tables {
		if p.Layout.Reads(file) || !isTestTable(file) || s.known.Split.TestTables != nil {
			continue
		}
		rows, column, err := layout.OpenTestTable(s.Dir, file, p.Layout.Table)
		if err != nil {
			continue // it is named as unused
		}
		trained, heldOut, ambiguous := false, false, false
		for _, cell := range cellsOf(rows, rows.Column(column)) {
			i := find(cell)
			if ambiguous = ambiguous || i == layout.Ambiguous; i >= 0 {
				dir := path.Dir(s.images[i].Path)
				trained, heldOut = trained || split.Trains(dir), heldOut || split.HeldOut(dir)
			}
		}
		if trained || heldOut && !ambiguous && hasColumn(rows, p.Layout.Table.Label) {
			split.TestTables = append(split.TestTables, file)
		}
	}
}

// askAboutFolders asks about folders that would be trained on although their names suggest that they are held out.
func (s tableSurvey) askAboutFolders(p *Proposal) {
	if s.known.Split.Train != "" || s.known.Split.Test != nil {
		return
	}
	trained, doubtful := map[string]bool{}, ""
	for _, f := range s.images {
		if dir := path.Dir(f.Path); p.Layout.Split.Trains(dir) {
			trained[dir] = true
		}
	}
	sets := map[string]bool{} // of shards
	for _, dir := range slices.Sorted(maps.Keys(trained)) {
		names := strings.Split(dir, "/")
		if i := slices.IndexFunc(names, layout.IsHeldOut); i >= 0 && len(trained) > 1 && !layout.TrainFolder.MatchString(names[i]) {
			doubtful = cmp.Or(doubtful, path.Join(names[:i+1]...))
		}
		if i := slices.IndexFunc(names, layout.TrainFolder.MatchString); i >= 0 {
			names = names[:i+1]
		}
		sets[shardNumber.ReplaceAllString(path.Join(names...), "")] = true
	}
	if doubtful != "" {
		p.ask(problem.UnclearSplit, "%q is trained on, though it is called like held-out images: say --test %s (data.split.test) to hold it out, or --train %s if all is right", doubtful, terminal.Quote(doubtful), terminal.Quote(p.Layout.Split.Train))
	}
	if s.known.Archives == archive.Folders && s.hasTrain && len(sets) > 1 {
		p.ask(problem.UnclearSplit, "the archives are of several parts, %s, and all are trained on: say --train . if that is right, or leave some out with --ignore 'NAME*' (data.ignore)", layout.Joined(layout.Quoted(slices.Sorted(maps.Keys(sets)))))
	}
}

// bestListing lists the training images by the value of data.table.match that labels the most of them.
func (s tableSurvey) bestListing(y layout.Layout, classes []string) (best *layout.Listing, match string, _ error) {
	most := -1
	rules := []string{layout.ByPath, layout.ByName}
	if rule := y.Table.Match; rule != "" || y.Table.NamesGroups() {
		rules = []string{rule}
	}
	for _, y.Table.Match = range rules {
		l, err := layout.ListDir(y, borrowed(s.Dir), layout.Train, classes)
		if err != nil {
			return nil, "", err
		}
		usable := 0
		for _, f := range l.Images {
			if f.Unusable == "" {
				usable++
			}
		}
		if usable > most {
			best, most, match = l, usable, y.Table.Match
		}
		if usable == len(l.Images) {
			break
		}
	}
	return best, match, nil
}

// settle sets data.table.match, and orders the classes.
func (s tableSurvey) settle(p *Proposal) {
	y := p.Layout
	best, match, err := s.bestListing(y, p.Classes)
	if err != nil {
		return // the caller's listing reports the error
	}
	if p.Layout.Table.Match = match; p.Classes != nil {
		return
	}
	if mounted, ok := s.FS.(archive.FS); ok && mounted.ClassNames[y.Table.Label] != nil {
		var numbered []string // as the file numbers them
		for _, name := range mounted.ClassNames[y.Table.Label] {
			numbered = append(numbered, table.ClassName(name))
		}
		distinct := slices.Compact(slices.Sorted(slices.Values(numbered)))
		if len(distinct) == len(numbered) && distinct[0] != "" && !slices.ContainsFunc(best.Classes, func(name string) bool { return !slices.Contains(numbered, name) }) {
			p.Classes = numbered
			return
		}
	}
	if i := slices.IndexFunc(best.Classes, table.Missing); i >= 0 && len(best.Classes) > 1 {
		p.OfClasses = problem.MissingClass.Errorf("%s has %q in its column %q, as programs write a missing label, so it is taken for no class: name each class with --class NAME, and data.unusable: leave_out leaves the other images out",
			y.Table.File, best.Classes[i], y.Table.Label)
		best.Classes = slices.DeleteFunc(best.Classes, table.Missing)
		p.Classes = best.Classes
	}
	p.judgeNumbers(best.Classes)
}
