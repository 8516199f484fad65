package classify

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase/linearmodel"
)

// Overrides replace the settings by which the run read its files. A zero value keeps the run's.
type Overrides struct {
	Window, Photometric, Background, CropMargins string
	Resize                                       [2]int
	Slices                                       config.Slices
	SkipDICOM, Series                            []string
	AnswerFor                                    string // as data.answer_for, or eachImage
	LeaveOut                                     bool   // the files that cannot be used, which are refused otherwise
}

const eachImage = "image"

// flagsOfKeys names the flag that stands for a key of a config's data, or for a setting of a problem.Kind.
var flagsOfKeys = map[string]string{
	"window":       "--window",
	"photometric":  "--photometric",
	"background":   "--background",
	"crop_margins": "--crop-margins",
	"resize":       "--resize",
	"slices":       "--slices",
	"count":        "--slices",
	"middle":       "--slice-middle",
	"plane":        "--slice-plane",
	"skip_dicom":   "--skip-dicom",
	"series":       "--series",
	"answer_for":   "--answer-for",
}

// apply changes the classifier's own settings, so that an adapted classifier keeps those of the images that it was adapted to.
func (o Overrides) apply(s *linearmodel.Settings) error {
	r := &s.Reading
	t := &r.Transform
	t.Window = cmp.Or(config.Window(o.Window), t.Window)
	t.Photometric = cmp.Or(o.Photometric, t.Photometric)
	t.Background = cmp.Or(o.Background, t.Background)
	t.CropMargins = cmp.Or(config.Margins(o.CropMargins), t.CropMargins)
	if o.Resize != [2]int{} {
		t.Resize = o.Resize[:]
		t.Crop = nil
		t.Pad = nil
		copy(s.Image[1:], t.Resize)
	}
	r.Slices.Count = cmp.Or(o.Slices.Count, r.Slices.Count)
	r.Slices.Middle = cmp.Or(o.Slices.Middle, r.Slices.Middle)
	r.Slices.Sequences = cmp.Or(o.Slices.Sequences, r.Slices.Sequences)
	r.Slices.Plane = cmp.Or(o.Slices.Plane, r.Slices.Plane)
	if len(o.SkipDICOM) > 0 {
		r.SkipDICOM = o.SkipDICOM
	}
	if len(o.Series) > 0 {
		r.Series = o.Series
	}
	r.AnswerFor = cmp.Or(o.AnswerFor, r.AnswerFor)
	if r.AnswerFor == eachImage {
		r.AnswerFor = ""
	}
	err := r.Check()
	if wrong, ok := errors.AsType[*config.ValueError](err); ok {
		key := wrong.Key[strings.LastIndex(wrong.Key, ".")+1:]
		return terminal.Usage(fmt.Errorf("%s %s", cmp.Or(flagsOfKeys[key], wrong.Key), wrong.Problem))
	}
	return err
}

// answersFor names what gets one answer.
func answersFor(r config.Reading) string {
	if strings.Contains(r.AnswerFor, "UNIT") {
		return "group"
	}
	return cmp.Or(r.AnswerFor, eachImage)
}
