package runner

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/crew"
	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/internal/inputs"
)

// testSplit are the data folder's test images, in a run that is scored on them. They are as private
// as the training images, and only the phase on held-out units reads them.
type testSplit struct {
	images dataset.Dataset
	units  *dataset.Units
}

// openTestSplit returns nil unless the config has score.test_images.
func openTestSplit(reader inputs.Reader, spec *config.RunSpec, folder string) (*testSplit, error) {
	if !spec.ScoresTestImages() {
		return nil, nil
	}
	images, err := reader.Test(spec.Data, folder)
	if err != nil {
		return nil, fmt.Errorf("score.test_images: %w", err)
	}
	units, err := reader.Units(spec.Data, folder, images)
	if err != nil {
		return nil, fmt.Errorf("score.test_images: %w", err)
	}
	return &testSplit{images, units}, nil
}

// digest is dataset.Fingerprint or dataset.Sequence of the split; nil if there is none.
func (s *testSplit) digest(hash func([]byte, dataset.Dataset, *dataset.Units) [32]byte, key []byte) []byte {
	if s == nil {
		return nil
	}
	sum := hash(key, s.images, s.units)
	return sum[:]
}

// openJobsTestSplit is openTestSplit on a worker, which must number the units as the coordinator does.
func openJobsTestSplit(reader inputs.Reader, spec *config.RunSpec, j crew.Job) (*testSplit, error) {
	reader.Begun = true
	s, err := openTestSplit(reader, spec, j.Data)
	if err != nil {
		return nil, err
	}
	if !bytes.Equal(s.digest(dataset.Sequence, j.DataKey), j.TestFingerprint) {
		return nil, errors.New("this worker's test images or their units are not the coordinator's: every worker must read the same data, in files of the same names")
	}
	return s, nil
}

// checkTestSplit refuses test images that the score cannot count, and warns of units that would flatter it.
func (r *run) checkTestSplit() error {
	if r.scored == nil {
		return nil
	}
	if _, most := r.Capacity(); r.scored.units.Len() > most {
		return fmt.Errorf("score.test_images: the run has room for %s, and the test images are more: take fewer, or raise data.nominal_size", r.Units(most))
	}
	n, err := r.testImagesOfTrainedUnits()
	if err != nil {
		return err
	}
	if n > 0 {
		r.remark([]string{fmt.Sprintf("WARNING: units that have training images also have %s: ε holds for them, but the score will be too optimistic", terminal.Count(n, "test image"))})
	}
	if slices.ContainsFunc(r.Mechanisms, func(m plan.Mechanism) bool { return m.Parallel }) {
		if err := r.checkDisjoint(); err != nil {
			return err
		}
	}
	return r.checkShape("test images", r.scored.images)
}

// checkDisjoint holds the test images to the premise of parallel composition. Images in arrays have no
// names, so an array that is read for both parts shows only by its pixels.
func (r *run) checkDisjoint() error {
	test := r.scored.images
	n := copies(test, r.train)
	if n == 0 {
		return nil
	}
	if n >= min(test.Len(), r.train.Len()) || shareAFile(test, r.train) {
		return errors.New("score.parallel needs test images that are not trained on, and the same files are read for both: keep each in one split, or replace score.test_images by score.held_out")
	}
	r.remark([]string{fmt.Sprintf("WARNING: the training images have copies of %s: ε holds for each copy on its own, and for both together only without score.parallel", terminal.Count(n, "test image"))})
	return nil
}

// shareAFile can hold after a manifest was edited.
func shareAFile(a, b dataset.Dataset) bool {
	known := map[string]bool{}
	for _, path := range pathsOf(a) {
		known[path] = true
	}
	return slices.ContainsFunc(pathsOf(b), func(path string) bool { return known[path] })
}

func pathsOf(d dataset.Dataset) (paths []string) {
	if files, ok := d.(*dataset.Opened); ok {
		for i := range files.Names {
			paths = append(paths, files.Path(i))
		}
	}
	return paths
}

// copies counts the images that another set has too.
func copies(images, among dataset.Dataset) (n int) {
	known := map[[sha256.Size]byte]bool{}
	for i := range among.Len() {
		known[sha256.Sum256(among.Image(i))] = true
	}
	for i := range images.Len() {
		if known[sha256.Sum256(images.Image(i))] {
			n++
		}
	}
	return n
}

func (r *run) testImagesOfTrainedUnits() (n int, _ error) {
	train, fromFiles := r.train.(*dataset.Opened)
	if !fromFiles || !r.Spec.Data.Grouped() {
		return 0, nil
	}
	grouping, groupingErr := inputs.Grouping(r.Spec.Data, r.opts.Data)
	trainNames, trainErr := grouping.Names(train)
	testNames, testErr := grouping.Names(r.scored.images.(*dataset.Opened))
	trained := map[string]bool{}
	for _, name := range trainNames {
		trained[name] = true
	}
	for _, name := range testNames {
		if trained[name] {
			n++
		}
	}
	return n, errors.Join(groupingErr, trainErr, testErr)
}
