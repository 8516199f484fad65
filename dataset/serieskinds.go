package dataset

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/terminal"
)

// seriesKind is the modality, the plane and the description of a file's series, as far as the file has them.
func (f taggedFile) seriesKind() string {
	plane := ""
	if f.Normal != [3]float64{} {
		plane = f.Plane().String()
	}
	description := f.Description
	if !utf8.ValidString(description) { // most such files are in Latin-1
		description, _ = charmap.ISO8859_1.NewDecoder().String(description)
	}
	return strings.Join(strings.Fields(f.Modality+" "+plane+" "+description), " ")
}

// seriesChooser returns the function that says whether a file is of a kind that one of the patterns matches, whatever
// its capitals. Without patterns, all are.
func seriesChooser(patterns []string) func(taggedFile) bool {
	if len(patterns) == 0 {
		return func(taggedFile) bool { return true }
	}
	var expressions []string
	for _, pattern := range patterns {
		literal := regexp.QuoteMeta(strings.Join(strings.Fields(strings.ToValidUTF8(pattern, "?")), " "))
		expressions = append(expressions, strings.ReplaceAll(literal, `\*`, ".*"))
	}
	kinds := regexp.MustCompile(`(?i)^(` + strings.Join(expressions, "|") + `)$`) // all else is quoted
	return func(f taggedFile) bool { return kinds.MatchString(f.seriesKind()) }
}

// A SeriesKind is a kind of DICOM series, as Layout.Series names it, with the number of studies that have one.
type SeriesKind struct {
	Name    string
	Studies int
}

func (k SeriesKind) String() string {
	return fmt.Sprintf("%q (%s)", k.Name, terminal.Count(k.Studies, "study"))
}

// seriesKinds returns the kinds of some files, the commonest first, and the number of their studies.
func seriesKinds(files []taggedFile) (kinds []SeriesKind, studies int) {
	all, byKind := map[[2]string]bool{}, map[string]map[[2]string]bool{}
	for _, f := range files {
		kind := f.seriesKind()
		study := [2]string{f.Patient, cmp.Or(f.Study, f.Series, f.file)}
		if byKind[kind] == nil {
			byKind[kind] = map[[2]string]bool{}
		}
		byKind[kind][study] = true
		all[study] = true
	}
	var found []SeriesKind
	for _, name := range slices.Sorted(maps.Keys(byKind)) {
		found = append(found, SeriesKind{name, len(byKind[name])})
	}
	slices.SortStableFunc(found, func(a, b SeriesKind) int { return b.Studies - a.Studies })
	return found, len(all)
}

func listKinds(kinds []SeriesKind) string {
	const most = 12
	var parts []string
	for _, kind := range kinds[:min(len(kinds), most)] {
		parts = append(parts, kind.String())
	}
	if len(kinds) > most {
		parts = append(parts, fmt.Sprintf("and %d rarer ones", len(kinds)-most))
	}
	return strings.Join(parts, ", ")
}

// askOfSeries lists the kinds of series, and asks which are meant if several would be mixed. files are all DICOM files,
// and read are the series that the layout leaves.
func (f *Found) askOfSeries(files []taggedFile, read []series) {
	images := slices.DeleteFunc(slices.Clone(files), func(file taggedFile) bool {
		return file.Kind == codec.NonImage || slices.Contains(f.SkipDICOM, file.Kind)
	})
	found, studies := seriesKinds(images)
	kinds, studiesRead := seriesKinds(slices.Concat(read...))
	for _, pattern := range f.Series {
		if !slices.ContainsFunc(images, seriesChooser([]string{pattern})) {
			f.Questions = append(f.Questions, problem.MixedSeries.Errorf("--series %s matches no DICOM series; the kinds are %s", terminal.Quote(pattern), cmp.Or(listKinds(found), "none")))
		}
	}
	inStudies := 0
	for _, kind := range kinds {
		inStudies += kind.Studies
	}
	switch {
	case len(found) < 2:
	// Radiographs of one view differ in their descriptions from one machine to the next.
	case f.Series == nil && len(kinds) > 1 && f.Table.Tag != layout.SeriesInstanceUID && (inStudies > studiesRead || slices.ContainsFunc(read, series.isStack)):
		f.Questions = append(f.Questions, problem.MixedSeries.Errorf("the DICOM series are of several kinds, by modality, plane and description: %s. "+
			"Say which to read with --series (data.series), such as --series %s. The flag may be repeated, and * stands for anything, so --series '*' mixes all",
			listKinds(kinds), terminal.Quote(kinds[0].Name)))
	default:
		f.Remarks = append(f.Remarks, aboutSeries(found, kinds, studies-studiesRead))
	}
}

// aboutSeries says which of the kinds that were found are read, and how many studies have none of them.
func aboutSeries(found, read []SeriesKind, without int) error {
	text := "the DICOM series that are read are " + cmp.Or(listKinds(read), "none")
	others := slices.DeleteFunc(slices.Clone(found), func(kind SeriesKind) bool {
		return slices.ContainsFunc(read, func(other SeriesKind) bool { return other.Name == kind.Name })
	})
	if len(others) > 0 {
		text += "; not read are " + listKinds(others)
	}
	if without > 0 {
		text += "; nothing is read of " + terminal.Count(without, "study")
	}
	return problem.SeriesRead.New(text)
}
