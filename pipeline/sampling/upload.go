package sampling

import (
	"cmp"
	"path/filepath"

	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/results"
)

// Inputs are what another machine needs for a sampling or a retraining.
type Inputs struct {
	Name   string            // of the run
	Base   *pretrained.Base  // nil if no image is drawn
	Images int               // to draw
	Paths  map[string]string // of released files, by their names in share/
}

// Inputs checks the options against the model, and lists the files that Sample would read.
func (opts SampleOptions) Inputs() (*Inputs, error) {
	m, err := openShared(opts.Files)
	if err != nil {
		return nil, err
	}
	s, err := m.plan(opts, choice.Current())
	if err != nil {
		return nil, err
	}
	in := &Inputs{Name: m.Name, Base: m.base, Images: s.Sample.Images, Paths: map[string]string{}}
	for name := range m.files {
		in.Paths[name] = filepath.Join(m.share, name)
	}
	in.Paths[AdapterFile] = cmp.Or(opts.Files.Adapter, in.Paths[AdapterFile])
	for _, name := range []string{results.StatementFile, results.StatementTextFile, "report.json"} {
		if disk.Exists(m.share, name) {
			in.Paths[name] = filepath.Join(m.share, name)
		}
	}
	return in, nil
}
