package coordinator

import (
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"strings"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/system/disk"
)

// SweepKeys destroys what is left here of secrets of runs that are over: of a run
// that was closed, or of one whose end this replica has missed. It returns these
// runs: their secrets are not here, and nothing brings them back.
func (s *Store) SweepKeys() (over []jobs.ID, err error) {
	for _, r := range s.View().Runs {
		if !r.Complete() && !r.Closed {
			continue
		}
		if err := destroyKey(s.stateDir, r.Admit.Run); err != nil {
			return nil, err
		}
		over = append(over, jobs.ID(r.Admit.Run))
	}
	return over, nil
}

// Gather brings the files here that all replicas should have: the key and the tags of
// the site's images, the secrets and identities of runs that go on, and what those
// need that were carried into the cluster and have not gone on yet. Of a site that
// was carried all that lay on one disk. What is on no replica in reach is an error;
// asking again later may help. It is for one goroutine.
func (s *Store) Gather(ctx context.Context) error {
	needed := map[string]bool{tagsKey: true}
	var missing []error
	for _, r := range s.View().Runs {
		if !r.Complete() && !r.Closed {
			needed[keyFile(r.Admit.Run)] = true
			needed[identityPath(r.Admit.Run)] = true
			missing = append(missing, s.gatherCarried(ctx, r))
		}
	}
	for _, a := range s.Jobs().Agreed {
		if !needed[a.Path] {
			continue
		}
		b, _ := readAgreed(filepath.Join(s.stateDir, filepath.FromSlash(a.Path)), a.Hash)
		if clear(b); b == nil {
			missing = append(missing, s.replicas.FetchPrivate(ctx, a.Path, a.Hash))
		}
	}
	for _, v := range versionsOf(s.View()) {
		missing = append(missing, s.fetchTags(ctx, v))
	}
	if err := errors.Join(missing...); err != nil {
		return fmt.Errorf("files are on no replica in reach: %s", strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	return nil
}

// gatherCarried brings the checkpoints of a run that was carried, and the noised sums
// since the oldest of them, once. When the run has gone on, newer ones take their
// place.
func (s *Store) gatherCarried(ctx context.Context, r ledger.RunView) error {
	run := r.Admit.Run
	j, _ := s.Jobs().Job(jobs.ID(run)) // a job's run has its id
	if len(j.Checkpoints) > 0 || s.gathered[run] {
		return nil
	}
	for _, p := range r.Phases {
		refs := s.carriedCheckpoints(run, p.Mechanism.Phase)
		if len(refs) == 0 {
			continue
		}
		files, err := openPhaseFiles(s.replicas, run, p.Mechanism.Phase)
		if err != nil {
			return err
		}
		commits := newCommitIndex(run, p.Mechanism.Phase).update(s.ledger.fsm.events())
		from := len(commits)
		for _, ref := range refs {
			c, err := files.checkpoint(ctx, ref)
			if err != nil {
				return err
			}
			from = min(from, c.Position.Commits)
		}
		for _, c := range commits[from:] {
			if _, err := files.sum(ctx, c.Blob, c.Plan, c.Charge); err != nil {
				return err
			}
		}
	}
	if s.gathered == nil {
		s.gathered = map[ledger.RunID]bool{}
	}
	s.gathered[run] = true
	return nil
}

// fetchTags brings the tags of a version here, if they are not.
func (s *Store) fetchTags(ctx context.Context, v ledger.VersionID) error {
	name := tagsPath(v)
	if disk.Exists(s.stateDir, name) || disk.Exists(s.stateDir, name+tagsPending) {
		return nil
	}
	err := s.replicas.FetchPrivate(ctx, name, jobs.Hash{})
	if err != nil {
		err = s.replicas.FetchPrivate(ctx, name+tagsPending, jobs.Hash{})
	}
	return err
}

// identityPath is where the cluster's jobs keep what a run is.
func identityPath(run ledger.RunID) string {
	return path.Join("jobs", jobs.ID(run).String(), "identity.json")
}
