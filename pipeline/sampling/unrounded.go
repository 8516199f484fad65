package sampling

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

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

// planScans notes in s the run's sequences, and what its formats of 16 bits need, if it has any.
func (m *sharedModel) planScans(s *results.Sampled) error {
	reading, err := m.declared()
	s.Sequences = reading.Slices.ChannelNames()
	if !slices.ContainsFunc(s.Formats, needsUnrounded) {
		return nil // the other formats can do without what could not be read
	}
	s.Sample.Unrounded = true
	t := reading.Transform
	if low, high, ok := t.Window.Values(); ok && low < high {
		s.Window, s.Inverted, s.PNGShades = []int{low, high}, t.Photometric == config.Monochrome1, pngShades
	}
	return err
}

// The fewest shades in a file. The originals within a narrow window may have had fractions, so these are stored too.
// Only DICOM can say so itself, and a PNG file keeps the plain values where they show enough, as for the brain's 0..80.
const dicomShades, pngShades = 256, 64

// keepLevels gives s the values of 16 bits that another sampling has.
func keepLevels(s, other *results.Sampled) {
	s.Window, s.Inverted, s.PNGShades = other.Window, other.Inverted, other.PNGShades
}

// declared returns the window and the sequences as the statement declares them. A run in test mode has only its config.
func (m *sharedModel) declared() (config.Reading, error) {
	var none config.Reading
	s, err := results.ReadStatement(m.share)
	if err == nil && s.Settings != nil {
		return config.Reading{
			Transform: config.Transform{Window: config.Window(s.Settings.Window), Photometric: s.Settings.Photometric},
			Slices:    config.Slices{Sequences: strings.Join(s.Settings.Sequences, ",")},
		}, nil
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return none, err
	}
	run := filepath.Dir(m.share)
	if !disk.Exists(run, "run.json") {
		return none, nil
	}
	spec, err := config.ReadRun(filepath.Join(run, "config.yaml"))
	if err != nil {
		return none, err
	}
	return spec.Data.Reading(), nil
}

func levelsOf(s *results.Sampled, shades int) images.Levels {
	if len(s.Window) != 2 {
		return images.FullRange
	}
	l := images.LevelsOf(s.Window[0], s.Window[1], shades)
	if s.Inverted {
		l.Black, l.White = l.White, l.Black
	}
	return l
}

// aboutLevels says what the values in the files of 16 bits mean.
func aboutLevels(s *results.Sampled) string {
	if s.Window == nil {
		return "The 16-bit values go from 0 for black to 65535 for white, since the run states no range of original values."
	}
	l, window := levelsOf(s, s.PNGShades), fmt.Sprintf("the window %d..%d", s.Window[0], s.Window[1])
	text := fmt.Sprintf("The 16-bit values are the original ones, within %s.", window)
	if !l.Plain() {
		text = fmt.Sprintf("The original values, within %s, are %.10g × a value in png16/ %+.10g. Grey DICOM files have their own rescale.",
			window, l.Slope, l.Intercept)
	}
	if s.Inverted {
		text += " The lowest is white, as in MONOCHROME1, so png16/ looks like a negative of images/."
	}
	return text
}

// createUnrounded begins the folder of a format of 16 bits.
func createUnrounded(path string, l images.Layout, s *results.Sampled) (images.Writer, error) {
	words := func(image []uint8) images.Words { return images.Words{C: l.C, H: l.H, W: l.W, Pix: image} }
	if filepath.Base(path) == png16Folder {
		encoder, levels := images.NewEncoder(), levelsOf(s, s.PNGShades)
		return images.CreateFolderOf(path, l, ".png", func(_ int, image []uint8) ([]byte, error) {
			return encoder.EncodeWords(words(image), levels)
		})
	}
	levels := levelsOf(s, dicomShades)
	return images.CreateFolderOf(path, l, ".dcm", func(i int, image []uint8) ([]byte, error) {
		return dicomfile.Encode(dicomfile.Image{
			Words: words(image), Levels: levels, Run: s.RunID, Index: i, Class: l.Classes[l.Label(i)],
		})
	})
}
