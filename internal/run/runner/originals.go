package runner

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/method"
	"github.com/dploda/dploda/internal/phase/labelprobe"
	"github.com/dploda/dploda/internal/phase/linearmodel"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/segmenter"
	"github.com/dploda/dploda/pipeline/results"
)

// useOriginals lets the run work on its own originals of the files in share/. Images that are lost there and in share/
// are made again by the later stages, as is the report.
func useOriginals(folder *rundir.Folder) error {
	lost, err := folder.UseOriginals()
	if err != nil {
		return err
	}
	if folder.LacksRecord() {
		return takeOverStored(folder)
	}
	for _, name := range lost {
		if slices.Contains(madeOnce(), name) {
			return fmt.Errorf("%s is missing or damaged, and so is its copy %s: bring either back, as from a backup",
				folder.Share(name), folder.Shown(name))
		}
	}
	if slices.ContainsFunc(lost, isOfImages) {
		return os.RemoveAll(folder.Share(rundir.ImagesFolder)) // see samples.rewrite
	}
	return nil
}

// madeOnce names the files that a finished stage does not make again.
func madeOnce() []string {
	names := []string{
		sampler.AdapterFile, linearmodel.File, results.ClassifierFile, labelprobe.File, segmenter.File,
		strings.TrimPrefix(trainedFile, "share/"), strings.TrimPrefix(earlyEndFile, "share/"),
	}
	for _, format := range method.Formats() {
		names = append(names, format.File)
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}
