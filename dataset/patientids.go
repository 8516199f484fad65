package dataset

import "github.com/dploda/dploda/dataset/internal/layout"

// patientID is whose a file is; the name is "" where it does not say.
type patientID struct{ file, name string }

func patientIDs(l *layout.Listing, files []string) (all []patientID) {
	for _, f := range readTags(l, files) {
		all = append(all, patientID{f.file, f.Patient})
	}
	return all
}
