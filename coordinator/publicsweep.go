package coordinator

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	"github.com/dploda/dploda/internal/replica/jobs"
)

// SweepPublic removes this replica's checkpoints and sums of pre-trainings that are complete or were forgotten, since
// such a job never begins again. A job that failed or was stopped keeps its files, to continue from them.
//
// A job counts as forgotten only if this process once knew it, because a replica that has just started may not know the
// newest jobs yet. So the files of a job that was forgotten while the replica was down stay. Only one goroutine may
// call SweepPublic.
func (s *Store) SweepPublic() error {
	folders, err := os.ReadDir(filepath.Join(s.stateDir, "jobs"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	view := s.Jobs()
	if s.known == nil {
		s.known = map[jobs.ID]bool{}
	}
	for _, j := range view.Jobs {
		s.known[j.Job] = true
	}
	var failed error
	for _, f := range folders {
		var id jobs.ID
		if id.UnmarshalText([]byte(f.Name())) != nil || !s.known[id] {
			continue
		}
		if j, ok := view.Job(id); !ok || j.State == jobs.Completed {
			failed = errors.Join(failed, s.dropPublic(path.Join("jobs", f.Name())))
		}
	}
	return failed
}

// dropPublic empties the stores of a job's phases.
func (s *Store) dropPublic(job string) error {
	sums, err := filepath.Glob(filepath.Join(s.stateDir, filepath.FromSlash(job), "*", "sums"))
	if err != nil {
		return err
	}
	for _, folder := range sums {
		files, err := openFiles(s.replicas, path.Join(job, filepath.Base(filepath.Dir(folder))))
		if err != nil {
			return err
		}
		if err := files.drop(); err != nil {
			return err
		}
	}
	return nil
}
