package rundata

import (
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/run/runplan"
)

// CheckScored refuses test images that the score cannot count, and returns warnings for their owner.
func (s Source) CheckScored(p *runplan.Plan, d *Data) (warnings []string, _ error) {
	if d.Scored == nil {
		return nil, nil
	}
	if _, most := p.Capacity(); d.Scored.Units.Len() > most {
		return nil, fmt.Errorf("score.test_images: the run has room for %s, and the test images are more: "+
			"take fewer, or raise data.nominal_size", p.Units(most))
	}
	n, err := s.testImagesOfTrainedUnits(d)
	if err != nil {
		return nil, err
	}
	if n > 0 {
		warnings = append(warnings, fmt.Sprintf("WARNING: units that have training images also have %s: "+
			"ε holds for them, but the score will be too optimistic", terminal.Count(n, "test image")))
	}
	if isParallel(p) {
		n, err := CheckDisjoint(d.Scored.Images, d.Train.Images)
		if err != nil {
			return warnings, err
		}
		if n > 0 && !d.apart {
			warnings = append(warnings, fmt.Sprintf("WARNING: the training images have copies of %s: ε holds for "+
				"each copy on its own; data.copies: once leaves them out", terminal.Count(n, "test image")))
		}
	}
	return warnings, CheckShape(p, "test images", d.Scored.Images)
}

func isParallel(p *runplan.Plan) bool {
	return slices.ContainsFunc(p.Mechanisms, func(m plan.Mechanism) bool { return m.Parallel })
}

// ParallelCopies counts the test images that are also trained on, if the plan spends ε on both sets in parallel.
func (d *Data) ParallelCopies(p *runplan.Plan) int {
	if d.Scored == nil || !isParallel(p) {
		return 0
	}
	n, err := CheckDisjoint(d.Scored.Images, d.Train.Images)
	if err != nil {
		return 0 // CheckScored refuses these, and nothing overrules it
	}
	return n
}

// CheckDisjoint checks the premise of parallel composition, that no image is in both sets, and counts the test images
// that have a copy among the training images. Images in arrays have no paths, so only equal pixels show that one array
// is read for both sets.
func CheckDisjoint(test, train dataset.Dataset) (int, error) {
	n := dataset.CountAmong(test, train)
	if n > 0 && (n >= min(test.Len(), train.Len()) || countAmong(pathsOf(test), pathsOf(train)) > 0) { // as after a manifest was edited
		return n, errors.New("score.parallel needs test images that are not trained on, and the same files are read " +
			"for both: keep each in one split, or replace score.test_images by score.held_out")
	}
	return n, nil
}

// countAmong counts the values in some that also occur in all.
func countAmong[T comparable](some, all []T) (n int) {
	known := map[T]bool{}
	for _, v := range all {
		known[v] = true
	}
	for _, v := range some {
		if known[v] {
			n++
		}
	}
	return n
}

func pathsOf(d dataset.Dataset) (paths []string) {
	if files, ok := d.(*dataset.Opened); ok {
		for i := range files.Names {
			paths = append(paths, files.Path(i))
		}
	}
	return paths
}

func (s Source) testImagesOfTrainedUnits(d *Data) (int, error) {
	train, fromFiles := d.Train.Images.(*dataset.Opened)
	if !fromFiles || !s.Spec.Data.Grouped() {
		return 0, nil
	}
	grouping, groupingErr := inputs.Grouping(s.Spec.Data, s.Folder)
	trainNames, trainErr := grouping.Names(train)
	testNames, testErr := grouping.Names(d.Scored.Images.(*dataset.Opened))
	return countAmong(testNames, trainNames), errors.Join(groupingErr, trainErr, testErr)
}
