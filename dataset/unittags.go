package dataset

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/survey"
	"github.com/dploda/dploda/internal/format/terminal"
)

// taggedFile is a file with its DICOM tags, which are empty for other formats.
type taggedFile struct {
	file string
	codec.Tags
}

// unitTag is a DICOM tag whose values can be the units.
type unitTag struct {
	keyword, unit string
	of            func(taggedFile) string
}

// unitTags begin with the widest.
var unitTags = []unitTag{
	{"PatientID", "patient", func(f taggedFile) string { return f.Patient }},
	{"StudyInstanceUID", "study", func(f taggedFile) string { return f.Study }},
	{"SeriesInstanceUID", "series", func(f taggedFile) string { return f.Series }},
	{"SOPInstanceUID", "file", func(f taggedFile) string { return f.Instance }},
}

func (t unitTag) proposal() string {
	return fmt.Sprintf("data.unit_tag: %s (--unit-tag %[1]s of 'dploda init') makes a %s the unit", t.keyword, t.unit)
}

func readTags(l *layout.Listing, files []string) []taggedFile {
	all := make([]taggedFile, len(files))
	for i, tags := range layout.ReadTags(l.Dir, files) {
		all[i] = taggedFile{files[i], tags}
	}
	return all
}

// byTag makes units of the DICOM files that share a tag's value. Its errors name none.
func byTag(r roster, keyword string) (*Units, error) {
	which := slices.IndexFunc(unitTags, func(t unitTag) bool { return t.keyword == keyword })
	if which < 0 || r.source == nil {
		return nil, errors.New("data.unit_tag must be PatientID, StudyInstanceUID, SeriesInstanceUID or SOPInstanceUID, and is for DICOM files in folders")
	}
	l, err := r.source.list(cmp.Or(r.split, Train))
	if err != nil {
		return nil, errChanged
	}
	defer l.Close()
	c, files := newCollector(r.n), readTags(l, r.names)
	for i, f := range files {
		switch name := unitTags[which].of(f); {
		case badUnitName(name) == "":
			c.add(i, i, name)
		case !r.unsure:
			return nil, fmt.Errorf("there are images that are no DICOM files, or whose %s is empty or no text, so that data.unit_tag names no unit for them: move them away, or say whose each image is with data.unit_folder or data.units", keyword)
		}
	}
	u := c.units()
	if which == 0 { // nobody types a UID
		c.findAlike(u, r.pairOfFiles)
	}
	for _, p := range sharedTags(files, unitTags[:min(which, 2)], unitTags[which].of) {
		p.Minor = true // the owner has chosen the tag
		u.split = append(u.split, p)
	}
	return u, nil
}

// peopleInTags proposes a unit for files that are units of their own, or their series', though they share a tag.
func peopleInTags(l *layout.Listing, names []string) problem.List {
	return sharedTags(readTags(l, slices.DeleteFunc(slices.Clone(names), photoEnding.MatchString)), unitTags[:3], func(f taggedFile) string {
		if l.Volumes && f.Series != "" {
			return f.Series
		}
		return f.file
	})
}

// sharedTags finds the widest tag whose value several units share. One that has a single
// value, as anonymisers leave it, is the last choice.
func sharedTags(files []taggedFile, tags []unitTag, unitOf func(taggedFile) string) (found problem.List) {
	for _, tag := range tags {
		first, again, example := map[string]taggedFile{}, map[string]bool{}, ""
		for _, f := range files {
			if other, ok := first[tag.of(f)]; ok && unitOf(other) != unitOf(f) {
				again[unitOf(f)], example = true, cmp.Or(example, other.file+" and "+f.file)
			} else if !ok && tag.of(f) != "" {
				first[tag.of(f)] = f
			}
		}
		if len(again) == 0 || len(first) == 1 && found != nil {
			continue
		}
		found = problem.List{{
			Cause:    fmt.Sprintf("scans have the DICOM %s of an earlier one, %s", tag.keyword, survey.LessThanEpsilon),
			Evidence: fmt.Sprintf("%s, such as %s", terminal.Count(len(again), "scan"), example),
			Remedy:   fmt.Sprintf("make a %s the unit with data.unit_tag%s", tag.unit, survey.CountUnits),
			Settings: []problem.Setting{{Key: "data.unit_tag", Value: tag.keyword}},
		}}
		if len(first) > 1 {
			break
		}
	}
	return found
}

// proposeTag names the widest tag that all files of some series have, and not all with one value.
func proposeTag(files []taggedFile) string {
	for _, tag := range unitTags[:2] {
		lacks := func(f taggedFile) bool { return tag.of(f) == "" }
		differs := func(f taggedFile) bool { return tag.of(f) != tag.of(files[0]) }
		if !slices.ContainsFunc(files, lacks) && slices.ContainsFunc(files, differs) {
			return tag.proposal()
		}
	}
	return unitTags[2].proposal()
}
