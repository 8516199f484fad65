package dataset

import (
	"cmp"
	"fmt"
	"path"
	"slices"

	"github.com/dploda/dploda/internal/data/annotation"
	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/table"
)

// A series is the DICOM images with one SeriesInstanceUID and PatientID, in the order of their listing.
type series []taggedFile

func seriesOf(files []taggedFile) (all []series) {
	index := map[[2]string]int{}
	for _, f := range files {
		if f.Series == "" || f.Frames == 0 {
			continue
		}
		key := [2]string{f.Patient, f.Series}
		if _, ok := index[key]; !ok {
			index[key], all = len(all), append(all, nil)
		}
		all[index[key]] = append(all[index[key]], f)
	}
	return all
}

// pickSlices removes from a listing the single-frame files that the declared slices pass over, and
// returns their paths. What is picked of a series depends on its own files and their annotations alone.
func pickSlices(l *layout.Listing, all []series, declared codec.Slices, annotations *annotation.Reader) []string {
	var passedOver []string
	if declared.Count == 0 {
		return nil
	}
	passed := map[string]bool{}
	for _, s := range all {
		stack := s.stack()
		picked := declared.Of(len(stack))
		if declared.By == codec.ByMasks && annotations != nil {
			var files []string
			for _, f := range stack {
				files = append(files, path.Join(l.Root, f.file))
			}
			picked = annotations.ChooseFiles(files)
		}
		for i, f := range stack {
			if _, ok := slices.BinarySearch(picked, i); !ok {
				passed[f.file], passedOver = true, append(passedOver, f.file)
			}
		}
	}
	l.Images = slices.DeleteFunc(l.Images, func(f datadir.File) bool { return passed[f.Path] })
	return passedOver
}

// stack orders the single-frame files by their position if all are parallel, and else by InstanceNumber.
func (s series) stack() series {
	stack := slices.DeleteFunc(slices.Clone(s), func(f taggedFile) bool { return f.Frames > 1 })
	oblique := slices.ContainsFunc(stack, func(f taggedFile) bool {
		a, b := f.Normal, stack[0].Normal
		return float64(a[0]*b[0])+float64(a[1]*b[1])+float64(a[2]*b[2]) < 0.999
	})
	slices.SortFunc(stack, func(a, b taggedFile) int {
		if !oblique && a.Depth != b.Depth {
			return cmp.Compare(a.Depth, b.Depth)
		}
		return cmp.Or(cmp.Compare(a.Number, b.Number), table.CompareNatural(a.file, b.file), cmp.Compare(a.file, b.file))
	})
	return stack
}

// ofFiles groups the files of a roster. Where slices are declared, a series is a unit unless others
// are declared too. These must then hold each series whole, also the files that are not read: else
// one unit's files would decide which of another's are.
func (g Grouping) ofFiles(r roster) (*Units, error) {
	if r = r.files(); len(r.series) == 0 {
		return g.named(r)
	}
	read, sliced := r.n, r.source.Layout.Slices.Count > 0
	index := make(map[string]int, read)
	for i, name := range r.names {
		index[name] = i
	}
	for _, f := range slices.Concat(r.series...) {
		if _, ok := index[f.file]; !ok && sliced {
			index[f.file], r.names = len(r.names), append(r.names, f.file)
		}
	}
	r.n = len(r.names)
	r.leftOut = slices.DeleteFunc(slices.Clone(r.leftOut), func(file string) bool { _, ok := index[file]; return ok })
	u, err := g.named(r)
	if err != nil || len(u.images) < r.n { // some have no unit yet
		return u, err
	}
	unitOf := u.ofImages()
	if sliced && !u.declared {
		for _, s := range r.series {
			first := index[slices.MinFunc(s, func(a, b taggedFile) int { return index[a.file] - index[b.file] }).file]
			for _, f := range s {
				unitOf[index[f.file]] = first
			}
		}
		u.nameOf = func(file int) string { return path.Join(r.root, r.names[unitOf[file]]) }
	}
	u.checkSeries(r.series, sliced, func(file string) (int, bool) { i, ok := index[file]; return unitOf[i], ok })
	if sliced {
		labels := make([]uint32, read)
		for i := range labels {
			labels[i] = uint32(unitOf[i]) // which is at most i
		}
		joined := Grouped(labels)
		u.images, u.starts = joined.images, joined.starts
	}
	return u, nil
}

// checkSeries notes the first series that lies in several units. Declared units say whether two
// PatientIDs with one SeriesInstanceUID are two people.
func (u *Units) checkSeries(all []series, sliced bool, unitOf func(file string) (int, bool)) {
	files, first := slices.Concat(all...), map[[2]string]string{}
	for _, f := range files {
		unit, ok := unitOf(f.file)
		if !ok {
			continue
		}
		key := [2]string{f.Series}
		if u.declared {
			key[1] = f.Patient
		}
		first[key] = cmp.Or(first[key], f.file)
		if other, _ := unitOf(first[key]); other == unit {
			continue
		}
		found := fmt.Sprintf("the DICOM files %s and %s are of one series", first[key], f.file)
		switch {
		case u.declared && !sliced:
			u.remarks = append(u.remarks, problem.SplitSeries.New(found+", and of two units: if they are of one person, that person is protected less than ε says; "+proposeTag(files)))
		case u.declared:
			u.conflict = cmp.Or(u.conflict, problem.SplitSeries.Errorf("%s, which data.slices reads as one volume, and of two units: give them one unit, or leave out data.slices to read every file", found))
		case sliced:
			u.conflict = cmp.Or(u.conflict, problem.SplitSeries.Errorf("%s, and have two PatientIDs: say which is the person with data.unit_tag (--unit-tag PatientID or --unit-tag SeriesInstanceUID of 'dploda init')", found))
		default:
			u.conflict = cmp.Or(u.conflict, problem.SplitSeries.Errorf("%s, and each slice would be protected on its own: %s, and data.slices.count (--slices N) reads N files of each series as one volume. "+
				"Give one or both, and count units in data.nominal_size. If the files are unrelated, say data.unit_tag: SOPInstanceUID (--unit-tag SOPInstanceUID of 'dploda init')", found, proposeTag(files)))
		}
		return
	}
}

// undeclaredUnits numbers the files of a listing, and those of one series alike.
func undeclaredUnits(l *layout.Listing, all []series) []int {
	units, ofSeries := make([]int, len(l.Images)), map[string]int{}
	for i, s := range all {
		for _, f := range s {
			ofSeries[f.file] = len(units) + i
		}
	}
	for i, f := range l.Images {
		units[i] = cmp.Or(ofSeries[f.Path], i)
	}
	return units
}
