package dataset

import (
	"cmp"
	"slices"

	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
)

// An EmptyStudy is a DICOM study, or a patient, of whose files none was read.
type EmptyStudy struct{ Name, FirstFile string }

// keepDICOM takes the other images out of a listing that has DICOM files, if the settings are for DICOM studies or series.
func (u *Unlabelled) keepDICOM(s Source, l *layout.Listing) {
	if s.AnswerFor != ForStudy && s.AnswerFor != ForPatient && len(s.Layout.Series) == 0 {
		return
	}
	u.tagged = dicomFiles(l)
	if len(u.tagged) == 0 {
		return
	}
	isDICOM := make(map[string]bool, len(u.tagged))
	for _, f := range u.tagged {
		isDICOM[f.file] = true
	}
	l.Images = slices.DeleteFunc(l.Images, func(f datadir.File) bool {
		// A DICOM file that is too damaged to show its tags stays, and is refused.
		isOther := !isDICOM[f.Path] && photoEnding.MatchString(f.Path)
		if isOther {
			u.Photos = append(u.Photos, f.Path)
		}
		return isOther
	})
}

// findEmptyStudies fills in Empty and SharedAccessions, once the images are read.
func (u *Unlabelled) findEmptyStudies(answerFor string) error {
	if answerFor != ForStudy && answerFor != ForPatient {
		return nil
	}
	identify, err := studyRule(answerFor)
	if err != nil {
		return err
	}
	read := make(map[string]bool, len(u.Names))
	for _, name := range u.Names {
		read[name] = true
	}
	seen := map[studyID]bool{}
	accessions := map[string]int{} // the studies that were read of each
	for _, f := range u.tagged {
		id := identify(f)
		if !read[f.file] || seen[id] {
			continue
		}
		seen[id] = true
		accessions[f.Accession]++
		if id.kind == ForStudy && f.Accession != "" && accessions[f.Accession] == 2 {
			u.SharedAccessions = append(u.SharedAccessions, f.Accession)
		}
	}
	for _, f := range u.tagged {
		id := identify(f)
		if seen[id] || id.kind != answerFor {
			continue
		}
		seen[id] = true
		name := id.name
		if id.kind == ForStudy && accessions[f.Accession] == 0 {
			name = cmp.Or(f.Accession, name)
		}
		u.Empty = append(u.Empty, EmptyStudy{name, f.file})
	}
	return nil
}
