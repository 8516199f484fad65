package draft

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/setup/cohort"
)

// chooseCohort gives a surveyed draft its data domain's cohort, and the settings which that inherits.
func (d *draft) chooseCohort() error {
	if d.Public || d.Ledger == nil {
		return nil
	}
	trial := new(*d) // whose config says how the folder is read
	if err := cmp.Or(trial.choose(), trial.askOfLayout()); err != nil {
		return err
	}
	spec, err := trial.parse()
	if err != nil {
		return err
	}
	if spec.Data.Kind == config.KindFolder {
		spec.Data.Unusable = config.FilesLeaveOut // the survey has told the owner of such files
	}
	choice, err := cohort.Choose(cohort.Request{
		Ledger: *d.Ledger, State: d.State, Domain: d.Name, Number: d.Cohort,
		Reader: inputs.Reader{Read: d.Known.Read}, Data: spec.Data, Folder: d.found.Folder, Scored: spec.ScoresTestImages(),
	})
	if err != nil {
		return terminal.Usage(err)
	}
	d.cohort = *choice
	for _, note := range choice.Notes {
		d.notes = append(d.notes, problem.Aside.New(note))
	}
	if choice.Images != nil {
		d.found.TestImages = len(choice.Images[dataset.Test])
	}
	if choice.Earlier != nil {
		d.inherit(*choice.Earlier)
	}
	return nil
}

// writeCohort writes the list of the cohort's images, if the config has one.
func (d *draft) writeCohort() error {
	if d.cohort.Images == nil {
		return nil
	}
	return inputs.WriteCohort(filepath.Join(d.Beside, d.cohortFile()), d.cohort.Images)
}

// cohortFile returns data.cohort.
func (d *draft) cohortFile() string {
	if d.cohort.Images == nil {
		return ""
	}
	return fmt.Sprint(strings.TrimSuffix(d.Manifest, config.ManifestEnding), ".cohort", config.ManifestEnding)
}
