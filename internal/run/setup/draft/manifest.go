package draft

import (
	"path/filepath"
	"strings"

	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs"
)

// makeExact leaves a private run nothing to match but exact paths. What is looser goes into a manifest.
func (d *draft) makeExact() error {
	if d.Public {
		return nil
	}
	spec, err := d.parse()
	if err != nil {
		return err
	}
	data := spec.Data
	g, err := inputs.Grouping(data, d.found.Folder)
	if err != nil {
		return err
	}
	if !inputs.Source(data, d.found.Folder).NeedsManifest(g) {
		if d.found.Table.File != "" {
			d.found.Table.Match = layout.Exact
		}
		return nil
	}
	if d.Manifest == "" {
		return nil
	}
	file := filepath.Join(d.Beside, d.Manifest)
	if err := inputs.WriteManifest(data, d.found.Folder, file); err != nil {
		return terminal.Usage(err)
	}
	d.manifest = d.Manifest
	d.notes = append(d.notes, problem.Aside.Errorf("Look at the manifest %s: it gives each file the class and split that a run will read. It is as private as the images.", terminal.Quote(file)))
	if earlier := inputs.EarlierManifests(file); earlier != nil {
		d.notes = append(d.notes, problem.Aside.New("earlier manifests are kept for runs that began with them: "+strings.Join(earlier, ", ")))
	}
	return nil
}
