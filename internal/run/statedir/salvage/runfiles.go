package salvage

import (
	"errors"
	"path/filepath"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/rundir"
)

// RunFiles are the files of a run folder that resuming needs. Each is nil if it is missing.
type RunFiles struct {
	Identity []byte // private/identity.json
	Config   []byte // config.yaml, which has the tuned values
}

// ReadRunFiles reads them in a run folder.
func ReadRunFiles(folder string) (RunFiles, error) {
	identity, err1 := readSmall(filepath.Join(folder, rundir.IdentityFile))
	config, err2 := readSmall(filepath.Join(folder, rundir.ConfigFile))
	return RunFiles{identity, config}, errors.Join(err1, err2)
}

// BackupFolder is where a state folder keeps the copies of a run's files.
func BackupFolder(state, run string) string { return filepath.Join(state, "backups", run) }

// BackUp copies the files into a state folder, so that an export needs no run folder.
func (f RunFiles) BackUp(state string, run ledger.RunID) error {
	for name, content := range map[string][]byte{rundir.IdentityFile: f.Identity, rundir.ConfigFile: f.Config} {
		if content == nil {
			continue
		}
		path := filepath.Join(BackupFolder(state, run.String()), name)
		if err := errors.Join(checkpoint.MakeDirectory(filepath.Dir(path)), checkpoint.WriteFile(path, content)); err != nil {
			return err
		}
	}
	return nil
}

// runFiles returns those that the state folder has: a coordinator's run folder lies in it, and a site has a backup.
func (l *Listing) runFiles(run string) (RunFiles, error) {
	files, err := ReadRunFiles(filepath.Join(l.State, "jobs", run, "run"))
	if err != nil || files.Identity != nil {
		return files, err
	}
	return ReadRunFiles(BackupFolder(l.State, run))
}
