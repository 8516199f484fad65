package dataset

import (
	"cmp"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/system/disk"
)

// A folder of `dploda sample`, or a run's share/, holds one data set in several formats, beside a grid of its images.

// sampledArrays are its npz files with images, the most complete first. labels.npz has none.
var sampledArrays = []string{"samples.npz", "samples-rgb.npz", "gen.npz"}

// sampledCopies are its folders with the same images as images/, at 16 bits or by sequence.
var sampledCopies = []string{"dicom", "png16", "sequences"}

const sampledLabels = "images/metadata.csv"

func isSampled(exists func(name string) bool) bool {
	return exists("sample.json") || exists("privacy.json")
}

// inSamples says which format of such a folder a survey reads: the arrays, unless flags are for files, or else the
// image files, or else Parquet. Other folders it leaves as they are.
func (k *Known) inSamples(dir string) string {
	exists := func(name string) bool { return disk.Exists(dir, name) }
	switch forFiles := k.Table != (layout.Table{}) || k.Paths != "" || k.Annotations.Places != nil; {
	case !isSampled(exists) || k.Split.Train != "" || slices.ContainsFunc(sampledArrays, exists) && !forFiles:
	case exists("images"):
		for _, copies := range sampledCopies {
			if exists(copies) {
				k.Ignore = append(slices.Clip(k.Ignore), copies)
			}
		}
		if k.Split.Train = "images"; k.Table.Label != "" && exists(sampledLabels) {
			k.Table.File = cmp.Or(k.Table.File, sampledLabels)
		}
	case exists("samples.parquet"):
		return filepath.Join(dir, "samples.parquet")
	}
	return dir
}
