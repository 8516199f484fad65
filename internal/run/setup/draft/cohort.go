package draft

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/setup/cohort"
)

// cohortSearch keeps the choice of a cohort for all copies of a draft, since it reads every image.
type cohortSearch struct {
	once   sync.Once
	choice *cohort.Choice
	err    error
}

// chooseCohort gives the draft its data domain's cohort, and writes the list of that cohort's images.
func (d *draft) chooseCohort() error {
	if d.Public || d.Ledger == nil {
		return nil
	}
	spec, err := d.parse()
	if err != nil {
		return err
	}
	if spec.Data.Kind == config.KindFolder {
		spec.Data.Unusable = config.FilesLeaveOut // the survey has told the owner of such files
	}
	s := d.search
	s.once.Do(func() {
		s.choice, s.err = cohort.Choose(cohort.Request{
			Ledger: *d.Ledger, State: d.State, Domain: d.Name, Number: d.Cohort,
			Reader: inputs.Reader{Kept: d.Known.Kept, Read: d.Known.Read}, Data: spec.Data, Folder: d.found.Folder,
		})
	})
	if s.err != nil {
		return terminal.Usage(s.err)
	}
	d.cohort = *s.choice
	for _, note := range d.cohort.Notes {
		d.notes = append(d.notes, problem.Aside.New(note))
	}
	if d.cohort.Images == nil {
		return nil
	}
	d.found.TestImages = len(d.cohort.Images[dataset.Test])
	return inputs.WriteCohort(filepath.Join(d.Beside, d.cohortFile()), d.cohort.Images)
}

// cohortFile returns data.cohort.
func (d *draft) cohortFile() string {
	if d.cohort.Images == nil {
		return ""
	}
	return fmt.Sprint(strings.TrimSuffix(d.Manifest, config.ManifestEnding), ".cohort", config.ManifestEnding)
}
