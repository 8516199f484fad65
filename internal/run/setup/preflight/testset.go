package preflight

import (
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/problem"
)

// testSet returns the owner's test set as data of its own, with all cohorts, and reports whether the run reads one.
func (d Data) testSet() (_ Data, read bool) {
	if d.Test == nil || d.TestUnits.Len() == 0 {
		return d, false
	}
	d.Images, d.Units, d.Test = d.Test, d.TestUnits, nil
	d, _ = d.wholeFolder()
	d.countCopies()
	d.count()
	return d, true
}

const withoutTestSet = "; or leave the test images out, with score.held_out in the place of score.test_images (--score-on held-out of 'dploda init')"

// inTestSet rewords the problems of the test set.
func inTestSet(found problem.List) problem.List {
	for i := range found {
		found[i].Cause = "among the test images, " + found[i].Cause
		found[i].Remedy += withoutTestSet
	}
	return found
}

// peopleInBothSplits finds signs that a person has a training image and a test image, which neither split shows alone.
func (d Data) peopleInBothSplits() problem.List {
	train, fromFiles := d.Images.(*dataset.Opened)
	test, tested := d.Test.(*dataset.Opened)
	if !fromFiles || !tested {
		return nil
	}
	found := dataset.PeopleAcross(train, d.Units, test, d.TestUnits)
	if found == nil || refuses(train.People(d.Units, false)) || refuses(test.People(d.TestUnits, false)) { // which has been said
		return nil
	}
	for i := range found {
		found[i].Cause = "with the test images, " + found[i].Cause
		found[i].Remedy += withoutTestSet
	}
	return found
}
