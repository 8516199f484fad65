package inputs

import (
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/config"
)

// Matching returns the images to train on and their units if they match, as a fingerprint says, or
// else those that earlier releases read of the same files: a run goes on with the pixels that it
// began with. ok is false, and the arguments are returned, if neither match.
func Matching(d config.Data, folder string, train dataset.Dataset, units *dataset.Units, matches func(dataset.Dataset, *dataset.Units) bool) (_ dataset.Dataset, _ *dataset.Units, ok bool) {
	if matches(train, units) {
		return train, units, true
	}
	for opened, ok := train.(*dataset.Opened); ok; {
		if opened = opened.Earlier(); opened == nil {
			break
		}
		if theirs, err := AdmittedUnits(d, folder, opened); err == nil && matches(opened, theirs) {
			return opened, theirs, true
		}
	}
	return train, units, false
}

// open reads for a run that has begun also what only earlier releases read.
func (r Reader) open(s dataset.Source, split dataset.Split) (*dataset.Opened, error) {
	s.Kept, s.Read = r.Kept, r.Read
	opened, err := s.Open(split)
	if err != nil && r.Begun {
		if then, err := s.OpenEarlier(split); err == nil {
			return then, nil
		}
	}
	return opened, err
}
