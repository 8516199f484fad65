package sampling

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/internal/data/dicomfile"
	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/results"
)

// The formats of 16 bits need the pixels before they are rounded to bytes. A sampling that has one keeps
// 16 bits in its parts, and rounds these for its other formats.

const (
	png16Folder = "png16"
	dicomFolder = "dicom"
)

func needsUnrounded(format string) bool { return format == FormatPNG16 || format == FormatDICOM }

// planUnrounded notes in s what its formats of 16 bits need, if it has any.
func (m *sharedModel) planUnrounded(s *results.Sampled) error {
	if !slices.ContainsFunc(s.Formats, needsUnrounded) {
		return nil
	}
	s.Sample.Unrounded = true
	window, err := m.window()
	if low, high, ok := window.Values(); ok && low < high {
		s.Window = []int{low, high}
	}
	return err
}

// window returns data.transform.window as the statement declares it. A run in test mode has only its config.
func (m *sharedModel) window() (config.Window, error) {
	s, err := results.ReadStatement(m.share)
	if err == nil && s.Settings != nil {
		return config.Window(s.Settings.Window), nil
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	run := filepath.Dir(m.share)
	if !disk.Exists(run, "run.json") {
		return "", nil
	}
	spec, err := config.ReadRun(filepath.Join(run, "config.yaml"))
	if err != nil {
		return "", err
	}
	return spec.Data.Transform.Window, nil
}

func levelsOf(s *results.Sampled) images.Levels {
	if len(s.Window) != 2 {
		return images.FullRange
	}
	return images.LevelsOf(s.Window[0], s.Window[1])
}

// aboutLevels says what the values in the files of 16 bits mean.
func aboutLevels(s *results.Sampled) string {
	l := levelsOf(s)
	switch {
	case s.Window == nil:
		return "The 16-bit values go from 0 for black to 65535 for white, since the run states no range of original values."
	case l.Slope == 1 && l.Intercept == 0:
		return fmt.Sprintf("The 16-bit values are the original ones, within the window %d..%d.", s.Window[0], s.Window[1])
	}
	return fmt.Sprintf("The original values, within the window %d..%d, are %.10g × a 16-bit value %+.10g. DICOM files say so.",
		s.Window[0], s.Window[1], l.Slope, l.Intercept)
}

// createUnrounded begins the folder of a format of 16 bits.
func createUnrounded(path string, l images.Layout, s *results.Sampled) (images.Writer, error) {
	levels := levelsOf(s)
	words := func(image []uint8) images.Words { return images.Words{C: l.C, H: l.H, W: l.W, Pix: image} }
	if filepath.Base(path) == png16Folder {
		encoder := images.NewEncoder()
		return images.CreateFolderOf(path, l, ".png", func(_ int, image []uint8) ([]byte, error) {
			return encoder.EncodeWords(words(image), levels)
		})
	}
	return images.CreateFolderOf(path, l, ".dcm", func(i int, image []uint8) ([]byte, error) {
		return dicomfile.Encode(dicomfile.Image{
			Words: words(image), Levels: levels, Run: s.RunID, Index: i, Class: l.Classes[l.Label(i)],
		})
	})
}
