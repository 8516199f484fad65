package inputs

import (
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/inputs/config"
)

// Reader opens the images of configs.
type Reader struct {
	Kept dataset.Kept       // where images are kept that were decoded
	Read func(done, of int) // is told how many files have been read; nil: nobody is
	// Begun says that a fingerprint will fix the images.
	Begun bool
	// Lenient passes over files and folders that cannot be used, and makes an image without a unit its own. It needs Begun.
	Lenient bool
	// Remedy, unless empty, ends the error for files that cannot be read.
	Remedy string
}

// Units is Reader.Units of a run that has not begun.
func Units(d config.Data, folder string, images dataset.Dataset) (*dataset.Units, error) {
	return Reader{}.Units(d, folder, images)
}

// Train is Reader.Train of one that keeps nothing.
func Train(d config.Data, folder string) (dataset.Dataset, error) { return Reader{}.Train(d, folder) }

// Test is Reader.Test of one that keeps nothing.
func Test(d config.Data, folder string) (dataset.Dataset, error) { return Reader{}.Test(d, folder) }
