package dataset

import (
	"cmp"
	"regexp"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/layout"
)

const (
	// A classifier sees a volume by so many slices in each plane, from this middle percentage. Source: cross-validation
	// within the training and validation volumes of the two sets of tools/volumes.py.
	slicesOfAPlane, middleOfAPlane = 3, 40
	// It sees a DICOM series, which has one plane, by so many slices of its whole depth. Source: a limit on time.
	slicesOfASeries = 16
)

// inThreePlanes fills in what the owner has left open, for volumes that can be cut in any plane.
func inThreePlanes(s codec.Slices) codec.Slices {
	s.Plane = cmp.Or(s.Plane, codec.AllPlanes)
	if s.Count == 0 {
		s.Count = slicesOfAPlane
		s.Middle = cmp.Or(s.Middle, middleOfAPlane)
	}
	return s
}

var niftiEnding = regexp.MustCompile(`(?i)\.(nii|img)(\.gz)?$`)

// classifierSlices returns the slices that suit a linear classifier, if nearly all of a listing's files are of volumes.
// Otherwise it returns those that the owner has declared.
func (f *Found) classifierSlices(l *layout.Listing, all []series) codec.Slices {
	nifti := 0
	for _, file := range l.Images {
		if niftiEnding.MatchString(file.Path) {
			nifti++
		}
	}
	s := f.Slices
	switch {
	case nifti > 0 && nearlyAll(nifti, len(l.Images)):
		return inThreePlanes(s)
	case areStacks(all) && !f.labelsEachFile():
		s.Count = cmp.Or(s.Count, slicesOfASeries)
		if inSeveralPlanes(all) {
			s.Plane = cmp.Or(s.Plane, codec.AllPlanes)
		}
	}
	return s
}

func nearlyAll(some, all int) bool { return 10*some >= 9*all }

// areStacks reports whether nearly all series are volumes, and not single views such as radiographs.
func areStacks(all []series) bool {
	stacks := 0
	for _, s := range all {
		if s.isStack() {
			stacks++
		}
	}
	return stacks > 0 && nearlyAll(stacks, len(all))
}

// inSeveralPlanes reports whether nearly all studies have series in more than one plane.
func inSeveralPlanes(all []series) bool {
	first, several := map[string]codec.Plane{}, map[string]bool{}
	for _, s := range all {
		study := s[0].Study
		if plane, seen := first[study]; !seen {
			first[study] = s[0].Plane()
		} else if plane != s[0].Plane() {
			several[study] = true
		}
	}
	return nearlyAll(len(several), len(first))
}

// isStack reports whether a series has several frames in a file, or several files that say where they lie.
func (s series) isStack() bool {
	return s[0].Frames > 1 || len(s) > 1 && s[0].Normal != [3]float64{}
}

// labelsEachFile reports whether a table may give the files of one series different labels.
func (f *Found) labelsEachFile() bool { return f.Table.File != "" && !f.Table.NamesGroups() }

// suitedAnswers returns the Source.AnswerFor that follows from what the labels are of.
func (f *Found) suitedAnswers(all []series) string {
	switch f.Table.Tag {
	case layout.PatientID:
		return ForPatient
	case layout.AccessionNumber, layout.StudyInstanceUID:
		return ForStudy
	case layout.SeriesInstanceUID:
		return ForVolume
	}
	ofSeveralFiles := 0
	for _, s := range all {
		if len(s) > 1 {
			ofSeveralFiles++
		}
	}
	if f.Slices.Count == 0 || 2*ofSeveralFiles > len(all) && f.labelsEachFile() {
		return ""
	}
	return ForVolume
}
