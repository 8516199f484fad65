package classify

import (
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"strings"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
)

// The readers word their advice for the owner of a run, who has a config. A recipient has only the flags of this command.

// ownersAside matches a parenthesis that names a config's key or another command, and ownersAdvice the end of a message
// from the clause that does.
var (
	ownersAside  = regexp.MustCompile(` \([^()]*` + ownersWords() + `[^()]*\)`)
	ownersAdvice = regexp.MustCompile(`(?s)[:;] [^:;]*` + ownersWords() + `.*`)
)

func ownersWords() string {
	var keys []string
	for field := range reflect.TypeFor[config.Data]().Fields() {
		key, _, _ := strings.Cut(field.Tag.Get("yaml"), ",")
		keys = append(keys, key)
	}
	return `(?:\bdata\.(?:` + strings.Join(keys, "|") + `)\b|dploda (?:init|inspect))`
}

// remedies are for the settings that a problem.Kind names.
var remedies = map[string]string{
	"window": "say which values are black and white, as with --window=0..4095 for 12 bits, --window=-160..240 for soft tissue in CT, " +
		"--window=dicom for the window that each file names, or --window=minmax for each image's own range",
	"sequences": "or say what your files call the run's sequences, in the same order, as with --sequences=0000,0003 for names that end so, " +
		"or --sequences=0,3 for places in a file of four dimensions",
	"background": "say what lies behind them, with --background=white or --background=black",
	"slices":     "say how many slices of each volume to read, as with --slices=8, and add --answer-for=volume for one answer each",
}

const arrayWindow = "say which values are black and white, as with --window=-1..1 or --window=0..4095"

// reworded returns a message of the readers with a recipient's remedy in the place of the owner's.
func reworded(text string, kinds ...problem.Kind) string {
	text = ownersAside.ReplaceAllString(text, "")
	text = ownersAdvice.ReplaceAllString(text, "")
	for _, kind := range kinds {
		if kind == problem.ArrayRange {
			return text + "; or " + arrayWindow
		}
		for setting := range strings.FieldsSeq(kind.Settings) {
			if remedy, known := remedies[setting]; known {
				return text + ": " + remedy
			}
		}
	}
	return text
}

// forRecipient rewords the refusal of the images at a place.
func forRecipient(place string, err error) error {
	if errors.Is(err, dataset.ErrNoImage) {
		return fmt.Errorf("%s %w: give a folder or an archive of image files, one such file, or an array as .npy or .npz. "+
			"DICOM files such as scouts and reports are passed over, unless --skip-dicom names other kinds", place, dataset.ErrNoImage)
	}
	unusable, ok := errors.AsType[*dataset.UnusableError](err)
	if !ok {
		return errors.New(reworded(err.Error(), problem.KindsOf(err)...))
	}
	first := unusable.Files[0]
	text := fmt.Sprintf("%s in %s %s", first.File, unusable.Folder, reworded(first.Reason, first.Kind))
	if more := len(unusable.Files) - 1; more > 0 {
		text += fmt.Sprintf(". %s cannot be used either", terminal.Count(more, "more file"))
	}
	return errors.New(text + ". To go on without such files, add --leave-out")
}

// otherWindow advises on images that a window blanks. They may be the run's own synthetic images in 16 bits, whose values are raised.
func otherWindow(window config.Window) string {
	advice := remedies["window"]
	low, high, _ := window.Values()
	if levels := images.LevelsOf(low, high, 1<<8); low < high && !levels.Plain() {
		advice += fmt.Sprintf(". If they are synthetic PNG files of 16 bits from dploda, they need --window=%d..%d", levels.Black, levels.White)
	}
	return advice
}

func (j *job) remark(text string) {
	j.result.Remarks = append(j.result.Remarks, terminal.Harmless(text))
}

// remarkOn fills the format with the number of some things, and with the first of them, unless there is none.
func (j *job) remarkOn(names []string, thing, format string) {
	if len(names) > 0 {
		j.remark(fmt.Sprintf(format, terminal.Count(len(names), thing), names[0]))
	}
}

// remarkOnFiles names the files that were not read, or not as they are.
func (j *job) remarkOnFiles(set *imageSet) {
	for _, f := range set.LeftOut {
		j.remark(fmt.Sprintf("left out: %s %s", f.File, reworded(f.Reason, f.Kind)))
	}
	j.remarkOn(set.Others, "file", "passed over as no image in a format that is read: %s, such as %s")
	j.remarkOn(set.Skipped(), "DICOM file", "passed over as scouts, reports or other kinds of series: %s, such as %s; --skip-dicom and --series choose")
	for _, note := range set.Series {
		j.remark(reworded(note.Error()))
	}
	j.remarkOn(set.Photos, "image", "passed over as no DICOM files, which the classifier is for: %s, such as %s")
	j.remarkOn(set.SharedAccessions, "accession number", "several studies share %s, such as %s, and go by their StudyInstanceUIDs, also in a table of labels")
	var empty []string
	for _, s := range set.Empty {
		empty = append(empty, s.Name)
	}
	j.remarkOn(empty, set.answersFor, "no answer: no file was read of %s, such as %s")
	var partial []string
	for _, s := range set.studies {
		if set.Partial(int(s.Images[0])) {
			partial = append(partial, s.files[0])
		}
	}
	j.remarkOn(partial, "file", "only the first of several volumes was read of %s, such as %s")
	if set.Inverted > 0 {
		j.remark(fmt.Sprintf("the lowest value is taken for white in %s, as in the run's files (%s); if it is black, say --photometric=MONOCHROME2",
			terminal.Count(set.Inverted, "image"), config.Monochrome1))
	}
}
