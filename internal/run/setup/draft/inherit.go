package draft

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/setup/cohort"
	"github.com/dploda/dploda/model/pretrained"
)

// The images of two cohorts make one data set only if their runs agree in config.Appearance.

// inherit takes from an earlier cohort's run all that the owner has not declared.
func (d *draft) inherit(run cohort.EarlierRun) {
	if d.earlier = run.Appearance; d.earlier == nil {
		d.earlier = appearanceInFolder(run.ID, d.Beside)
	}
	if d.earlier == nil {
		d.notes = append(d.notes, problem.OtherAppearance.Errorf("WARNING: the ledger kept no settings of the earlier run %s, and its folder is not beside the config. "+
			"Repeat its --size, --channels, --window, --crop-margins and --fill, or the two cannot be drawn from together", run.ID))
		return
	}
	t := d.earlier.Transform
	d.Channels = cmp.Or(d.Channels, t.Channels)
	d.Window = cmp.Or(d.Window, string(t.Window))
	d.Background = cmp.Or(d.Background, t.Background)
	d.CropMargins = cmp.Or(d.CropMargins, string(t.CropMargins))
	d.inheritsSize = d.Size == 0 && d.Resize == [2]int{} && (t.Fill || !d.Fill)
	d.Fill = d.Fill || t.Fill
	if d.Known.Classes == nil {
		d.inheritClasses()
	}
	if fitsInto(d.found.Attributes, d.earlier.Attributes) {
		d.found.Attributes = d.earlier.Attributes
	}
	d.notes = append(d.notes, problem.Aside.Errorf("size, channels, window, margins and classes are those of run %s, unless a flag declares them", run.ID))
}

// appearanceInFolder looks for a stored run's folder where a run makes it for a config in some folder.
func appearanceInFolder(run ledger.RunID, beside string) *config.Appearance {
	for _, parent := range []string{filepath.Clean(beside), filepath.Join(beside, "run"), ".", "run"} {
		entries, _ := os.ReadDir(parent) // an unreadable folder has none to offer
		for _, e := range entries {
			folder := filepath.Join(parent, e.Name())
			if id, _ := rundir.ReadIdentity(folder); id.RunID != run {
				continue
			}
			spec, err := config.ReadRun(filepath.Join(folder, "config.yaml"))
			if err != nil {
				continue
			}
			if spec.Image != nil {
				return new(spec.Data.Appearance([3]int(spec.Image)))
			}
			if base, err := pretrained.Load(spec.Base); err == nil {
				return new(spec.Data.Appearance(base.Traits.Image))
			}
		}
	}
	return nil
}

// inheritSize gives the transform the earlier steps that decide the size, and returns what chooseSize does.
func (d *draft) inheritSize() (box, canvas [2]int) {
	own, t := &d.transform, d.earlier.Transform
	own.Resize, own.Crop, own.Pad = t.Resize, t.Crop, t.Pad
	own.KeepProportions, own.MaxStretch, own.Fill = t.KeepProportions, t.MaxStretch, t.Fill
	canvas = [2]int(t.Size())
	if t.Pad = nil; t.Size() == nil {
		return sizeOf(d.units[0][0]), canvas
	}
	return [2]int(t.Size()), canvas
}

// inheritClasses puts the earlier classes first, in their order, whether or not the folder has them.
func (d *draft) inheritClasses() {
	found, classes := d.found, slices.Clone(d.earlier.ClassNames)
	if t := found.Table; t.File != "" && t.Label == "" { // each class is a column, which must be there
		return
	}
	labels := make([]int, len(found.Classes))
	for label, name := range found.Classes {
		labels[label] = slices.Index(classes, name)
		if found.Kind != config.KindFolder && !found.Words && name == strconv.Itoa(label) { // the earlier run may have named the number
			labels[label] = label
		}
		if labels[label] < 0 || labels[label] >= len(classes) {
			labels[label] = len(classes)
			classes = append(classes, name)
		}
	}
	counts := make([]int, len(classes))
	for label, n := range found.Counts {
		counts[labels[label]] = n
	}
	found.Classes, found.Counts = classes, counts
	for _, images := range d.units {
		for i := range images {
			images[i].Class = labels[images[i].Class]
		}
	}
}

// isEarlierClass reports whether an earlier cohort has published the name of a class.
func (d *draft) isEarlierClass(name string) bool {
	return d.earlier != nil && slices.Contains(d.earlier.ClassNames, name)
}

// fitsInto reports whether the columns are the earlier ones, but for values that they lack or have in another order.
func fitsInto(columns, earlier attributes.Columns) bool {
	return slices.EqualFunc(columns, earlier, func(now, then attributes.Column) bool {
		isNew := func(value string) bool { return !slices.Contains(then.Values, value) }
		if slices.ContainsFunc(now.Values, isNew) {
			return false
		}
		now.Values = then.Values
		return reflect.DeepEqual(now, then)
	})
}

// compareWithEarlier refuses a config whose images could not be joined with the earlier cohort's, unless the
// owner has named the cohort. It returns a warning then.
func (d *draft) compareWithEarlier(spec *config.RunSpec) (problem.Notes, error) {
	if d.earlier == nil {
		return nil, nil
	}
	then, now := *d.earlier, spec.Data.Appearance(d.base.Traits.Image)
	var differences []string
	for _, setting := range []struct {
		name      string
		then, now any
	}{
		{"size (--size)", then.Transform.Size(), now.Transform.Size()},
		{"channels (--channels)", then.Transform.Channels, now.Transform.Channels},
		{"window (--window)", then.Transform.Window, now.Transform.Window},
		{"margins (--crop-margins)", then.Transform.CropMargins, now.Transform.CropMargins},
		{"labels (--label)", labelsInWords(then.Attributes), labelsInWords(now.Attributes)},
		{"categories (--kind)", then.Regions.Kinds, now.Regions.Kinds},
		{"boxes", then.Regions.Boxes, now.Regions.Boxes},
	} {
		if was, is := fmt.Sprint(setting.then), fmt.Sprint(setting.now); was != is {
			differences = append(differences, fmt.Sprintf("%s: %s, and now %s", setting.name, cmp.Or(was, "none"), cmp.Or(is, "none")))
		}
	}
	if differences == nil {
		return nil, nil
	}
	text := "the synthetic images would not make one data set with the earlier cohort's, which has " + strings.Join(differences, "; ")
	if d.Cohort > 0 {
		return problem.Notes{problem.OtherAppearance.New("WARNING: " + text)}, nil
	}
	_, number := domain.SplitCohort(spec.Privacy.Domain)
	return nil, terminal.Usage(problem.OtherAppearance.Errorf("%s. Declare the earlier settings or, if you mean these, add --cohort %d", text, number))
}

func labelsInWords(columns attributes.Columns) (words []string) {
	for _, a := range columns.Schema() {
		words = append(words, a.Name+"="+strings.Join(a.Values, ","))
	}
	return words
}
