package coordinator

import (
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"strings"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/system/disk"
)

// SweepKeys destroys this replica's secrets of runs that are closed or complete, for example of a run whose end this
// replica has missed. It returns all such runs. Their secrets are gone from this replica, and nothing fetches them
// again.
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

// Gather fetches the files that all replicas should have:
//
//   - the tags of the site's images, the withdrawals, and their key,
//   - the secrets and identities of unfinished runs, and
//   - the checkpoints and sums of runs that were carried into the cluster and have not continued yet.
//
// After a site was carried, only one replica has these. A file that no reachable replica has is an error; a later call
// may succeed. Only one goroutine may call Gather.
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
		if !needed[a.Path] && !tags.IsWithdrawal(a.Path) {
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

// gatherCarried fetches, once, the checkpoints of a carried run and the noised sums since the oldest of them. Once the
// run has continued, newer checkpoints make that unnecessary.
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
			c, err := files.checkpoint(ctx, ref, s.ledger.fsm.events())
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

// fetchTags fetches the tags of a version, unless this replica has them.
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

// identityPath is the path of a run's rundir.Identity in a replica's state folder.
func identityPath(run ledger.RunID) string {
	return path.Join("jobs", jobs.ID(run).String(), "identity.json")
}
