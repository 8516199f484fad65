package draft

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/owner"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/setup/forecast"
	"github.com/dploda/dploda/internal/run/setup/preflight"
	"github.com/dploda/dploda/internal/system/disk"
)

// check writes the contact sheet of the opened images, and applies the run's check. It returns notes for the owner.
func (d *draft) check(spec *config.RunSpec, data preflight.Data) (notes problem.Notes, err error) {
	look, err := d.writeSheet(data)
	if err != nil {
		return nil, err
	}
	notes, d.found.People, err = data.Advise()
	if refusal := new(owner.Error); errors.As(err, &refusal) {
		refusal.Detail = strings.Join(append([]string{refusal.Detail}, look.Texts()...), "\n")
		return nil, refusal
	}
	notes = append(notes, data.Units.OtherRemarks()...)
	r, err := runplan.Resolve(spec)
	if err != nil {
		return append(notes, look...), nil // the forecast says why there is no such run
	}
	if verdict, sentence := data.JudgeSmallestClass(r); sentence != "" && !d.Proposal {
		d.noisyClass = verdict != forecast.Good
		kind := problem.Aside
		if verdict == forecast.Noisy {
			kind = problem.NoisyClass
		}
		notes = append(notes, kind.New(sentence))
	}
	data.Plan = r
	if p := data.Noise(); p != nil && !d.Proposal { // writing a config spends nothing, and plan needs one
		notes = append(notes, problem.WillBeNoise.Errorf("a run will stop, since %s; --skip-checks %s overrules this", p.Detail(), p.Check))
	}
	return append(notes, look...), data.CheckCapacity(r)
}

// open opens the images as the run will.
func (d *draft) open(spec *config.RunSpec) (data preflight.Data, err error) {
	data = preflight.For(spec, nil, nil)
	if data.Config.Kind == config.KindFolder {
		data.Config.Unusable = config.FilesLeaveOut // the survey has told the owner of such files
	}
	reader := inputs.Reader{Kept: d.Known.Kept, Read: d.Known.Read}
	if data.Images, err = reader.Train(data.Config, d.found.Folder); err == nil {
		data.Units, err = inputs.Units(data.Config, d.found.Folder, data.Images)
	}
	if err == nil && spec.ScoresTestImages() && d.testImages != nil {
		data.Test = d.testImages
		data.TestUnits, err = inputs.Units(data.Config, d.found.Folder, data.Test)
	}
	return data, err
}

// writeSheet returns the notes that say what the contact sheet shows and, if one is wanted, where it is.
func (d *draft) writeSheet(data preflight.Data) (notes problem.Notes, _ error) {
	shows, fill := "real images of each class as the run will see them", d.aboutFill()
	if data.Config.Annotations != nil {
		notes, shows = problem.Notes{problem.Aside.New(preflight.DrawnShapes)}, "real images as the run will see them, with their regions outlined"
	}
	if fill != nil {
		notes, shows = append(notes, fill), shows+", and what --fill cuts off"
	}
	if d.ContactSheet == "" {
		return notes, nil
	}
	path := d.ContactSheet
	if folder, name := filepath.Split(path); liesIn(folder, d.found.Folder) {
		path = folder + "." + name // a run would take it for data, but skips hidden files
	}
	sheet := data.ContactSheet()
	if fill != nil {
		cuts, err := data.FillPanel()
		if err != nil {
			return nil, err
		}
		sheet.Panels = append(sheet.Panels, cuts)
	}
	path, err := sheet.WritePrivate(path)
	return append(notes, problem.Aside.Errorf("Look at the contact sheet %s: it shows %s.", terminal.Quote(path), shows)), err
}

// liesIn reports whether the folder inner is outer or below it.
func liesIn(inner, outer string) bool {
	resolve := func(path string) string {
		path, _ = disk.Abs(path) // a folder that cannot be resolved lies nowhere
		path, _ = filepath.EvalSymlinks(path)
		return path
	}
	within, err := filepath.Rel(resolve(outer), resolve(inner))
	return err == nil && filepath.IsLocal(within)
}

// skippedChecks is data.skip_checks. Whoever names the classes declares their names public.
func (d *draft) skippedChecks() []string {
	names := strings.FieldsFunc(d.SkipChecks, func(r rune) bool { return r == ',' || r == ' ' })
	if d.Known.Classes != nil && d.unitsAreClasses() && !slices.Contains(names, config.CheckUnitNames) {
		names = append(names, config.CheckUnitNames)
	}
	return names
}

func (d *draft) skips(check string) bool { return slices.Contains(d.skippedChecks(), check) }

func (d *draft) unitsAreClasses() bool {
	return d.grouped() && preflight.UnitsAreClasses(d.unitsOfClasses())
}
