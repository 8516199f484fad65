package sampling

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/results"
)

// Read returns the images in a folder of Sample with their classes, whichever formats it has.
func Read(folder string) (dataset.Dataset, error) {
	s, err := results.ReadSampled(filepath.Join(folder, results.SampledFile))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("%s holds neither %s nor %s: name a folder of 'dploda sample'", folder, npzFile, results.SampledFile)
	case err != nil:
		return nil, err
	case !consistent(s) || slices.Min(s.Shape[:]) < 1 || slices.Max(s.Shape[:]) > 1<<13:
		return nil, fmt.Errorf("%s is damaged: its settings contradict each other", filepath.Join(folder, results.SampledFile))
	case !s.Complete:
		return nil, fmt.Errorf("the sampling in %s was stopped: go on with the command that began it", folder)
	}
	classes, err := storedClasses(folder, s)
	if err != nil {
		return nil, fmt.Errorf("the labels in %s cannot be read: %w", folder, err)
	}
	l := images.Layout{Images: len(classes), C: s.Shape[0], H: s.Shape[1], W: s.Shape[2], Classes: s.Classes, Label: func(i int) int { return int(classes[i]) }}
	err = errors.New("none of its formats has all images and their classes")
	for _, format := range losslessFormats {
		if classes == nil || int(slices.Max(classes)) >= len(s.Classes) || !slices.Contains(s.Formats, format) {
			continue
		}
		var set *dataset.Memory
		if set, err = dataset.Collect(l.C, l.H, l.W, s.Classes, classes, func(add func([]uint8) error) error { return readFormat(folder, format, l, add) }); err == nil {
			return set, nil
		}
	}
	return nil, fmt.Errorf("cannot read %s (%w): 'dploda sample --format npz', with its other flags as before or with --own for a run's images, draws the same images at no cost in ε", folder, err)
}

// storedClasses follow from sample.json, unless the model chose their proportions. They are nil if nothing has them.
func storedClasses(folder string, s *results.Sampled) (classes []uint16, _ error) {
	if !s.Proportional || len(s.Classes) == 1 {
		turn := turnOf(s)
		for i := range s.Sample.Images {
			classes = append(classes, uint16(turn[i%len(turn)]))
		}
		return classes, nil
	}
	for _, in := range [][2]string{{npzFile, "arr_1"}, {rgbFile, "arr_1"}, {benchFile, "y"}, {labelsFile, "arr_1"}} {
		if disk.Exists(folder, in[0]) {
			return images.ReadClasses(filepath.Join(folder, in[0]), in[1], s.Sample.Images)
		}
	}
	return nil, nil
}

func readFormat(folder, format string, layout images.Layout, visit func(image []uint8) error) error {
	path := filepath.Join(folder, formatFile[format])
	switch format {
	case FormatRGB:
		return images.ReadRGB(path, layout, visit)
	case FormatDPImageBench:
		return images.ReadDPImageBench(path, layout, visit)
	case FormatFolder:
		return images.ReadFolder(path, layout, visit)
	case FormatParquet:
		return readParquet(path, layout, visit)
	}
	_, err := images.ReadNPZ(path, layout, visit)
	return err
}
