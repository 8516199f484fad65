package sampling

import (
	"fmt"
	"image"
	"image/png"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/pipeline/results"
)

func decodePNG(t *testing.T, path ...string) image.Image {
	t.Helper()
	file, err := os.Open(filepath.Join(path...))
	must(t, err)
	defer file.Close()
	m, err := png.Decode(file)
	must(t, err)
	return m
}

func TestSixteenBitsAreTheSameImagesUnrounded(t *testing.T) {
	t.Parallel()
	r := tinyShare(t, asLoRA, true)
	opts := r.options(t, 3)
	_, err := Sample(t.Context(), opts, nil)
	must(t, err)
	rounded := contents(t, opts.Out)

	// The folder grows, and gets the formats.
	opts.Images, opts.Formats = new(4), []string{FormatPNG16, FormatDICOM}
	report, err := Sample(t.Context(), opts, nil)
	must(t, err)
	fresh := r.options(t, 4)
	_, err = Sample(t.Context(), fresh, nil)
	must(t, err)
	grown := contents(t, opts.Out)
	if grown[npzFile] != contents(t, fresh.Out)[npzFile] || grown[npzFile] == rounded[npzFile] {
		t.Error("beside 16 bits, the formats of 8 have other images")
	}
	if _, err := os.Stat(filepath.Join(opts.Out, dicomFolder, "a", "000003.dcm")); err != nil || !strings.Contains(report.Summary(), "65535 for white") {
		t.Errorf("%v\n%s", err, report.Summary())
	}
	bytes, words := decodePNG(t, opts.Out, imagesFolder, "a", "000000.png"), decodePNG(t, opts.Out, png16Folder, "a", "000000.png")
	between := 0
	for y := range bytes.Bounds().Dy() {
		for x := range bytes.Bounds().Dx() {
			coarse, _, _, _ := bytes.At(x, y).RGBA()
			fine, _, _, _ := words.At(x, y).RGBA()
			if math.Abs(float64(fine)-float64(coarse)) > 128 {
				t.Fatalf("pixel %d, %d is %d, which does not round to %d", x, y, fine, coarse)
			}
			if fine != coarse {
				between++
			}
		}
	}
	if between == 0 {
		t.Error("all 16-bit values are those of bytes")
	}
}

func TestAStatedWindowGivesTheOriginalValues(t *testing.T) {
	t.Parallel()
	r := tinyShare(t, asLoRA, true)
	for window, want := range map[string][2]float64{
		"1000..1400": {1000, 1400}, "-160..240": {32608, 33008}, "0..80": {0, 80}, "0..5": {0, 500},
		"1000..1400 MONOCHROME1": {1400, 1000},
	} {
		window, photometric, _ := strings.Cut(window, " ")
		statement := fmt.Appendf(nil, `{"format": 2, "settings_declared_public": {"window": %q, "photometric": %q}}`, window, photometric)
		must(t, os.WriteFile(filepath.Join(r.share, results.StatementFile), statement, 0o644))
		opts := r.options(t, 1)
		opts.Formats = []string{FormatPNG16, FormatFolder}
		_, err := Sample(t.Context(), opts, nil)
		must(t, err)
		if card := contents(t, opts.Out)[results.DatasetCardFile]; strings.Contains(card, "32768") != (window == "-160..240") {
			t.Errorf("window %s has the card %s", window, card)
		}
		bytes, words := decodePNG(t, opts.Out, imagesFolder, "a", "000000.png"), decodePNG(t, opts.Out, png16Folder, "a", "000000.png")
		for x := range bytes.Bounds().Dx() {
			coarse, _, _, _ := bytes.At(x, 0).RGBA()
			fine, _, _, _ := words.At(x, 0).RGBA()
			halfAByte := math.Abs(want[1]-want[0]) / 510
			if expected := want[0] + float64(coarse)*(want[1]-want[0])/65535; math.Abs(float64(fine)-expected) > halfAByte+0.5 {
				t.Fatalf("window %s: pixel %d is %d, want about %.1f", window, x, fine, expected)
			}
		}
	}
}
