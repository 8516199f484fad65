package coordinator

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/replica"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/replica/peer"
	"github.com/dploda/dploda/internal/system/clock"
)

// Cluster says how a replica is one of several.
type Cluster struct {
	Name    string // as in its certificate
	Cluster string // as in its certificate
	Port    *peer.Port
	Init    bool            // begin a new cluster, if there is no log yet
	From    *Origin         // the site whose ledger a new cluster takes over; nil: it begins empty
	Timings replica.Timings // zero: the recommended ones
	id      raft.ServerID
	// interrupt, in tests, is called at every step of carrying a site; its error ends
	// the process there as a crash would.
	interrupt func(step string) error
}

// OpenReplica opens the state folder as one replica of a cluster. It does not
// wait for a leader. Other replicas ask for its files below /replica/: see
// Handler.
func OpenReplica(stateDir string, logger *slog.Logger, c Cluster) (*Store, error) {
	if logger == nil {
		logger = slog.New(slog.DiscardHandler)
	}
	dir := filepath.Join(stateDir, ledgerFolder)
	err := errors.Join(replica.ForgetLost(dir), refuseAlone(stateDir))
	if err == nil && c.From != nil {
		err = carry(stateDir, &c)
	}
	if err == nil {
		err = refusePartial(stateDir)
	}
	if err == nil && c.Init { // a replica that joins gets the ledger from the others
		if err = refuseLost(stateDir); err != nil {
			err = fmt.Errorf("%w; or, where other coordinators of its cluster are left, start this one with --join and without --init", err)
		}
	}
	if err != nil {
		return nil, err
	}
	if err := replica.CheckCluster(dir, c.Cluster); err != nil {
		return nil, err
	}
	if c.id, err = replica.ReadOrMakeID(dir, c.Name); err != nil {
		return nil, err
	}
	s, err := openFolder(stateDir, logger, nil, &c, nil)
	if err != nil {
		return nil, err
	}
	files, err := newShared(stateDir, s.ledger.node, c.Port, logger)
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	s.replicas, s.files, s.silenceLimit = files, files.Node, goneAfter
	return s, nil
}

// refuseAlone refuses to open the state folder of a site without a cluster as a replica. Its raft log can never have a
// second replica, and a new log would begin with an empty ledger. See carry.
func refuseAlone(stateDir string) error {
	dir := filepath.Join(stateDir, ledgerFolder)
	if !replica.HasLog(dir) || replica.HasID(dir) {
		return nil
	}
	return fmt.Errorf("the ledger in %s is of a site without a cluster: give --state a new folder, and carry this one into a new cluster with --init --from-site %[1]s", stateDir)
}

// refuseReplica refuses to use a coordinator's state folder without its cluster.
func refuseReplica(stateDir string) error {
	if !replica.HasID(filepath.Join(stateDir, ledgerFolder)) {
		return nil
	}
	return fmt.Errorf("%s is the state folder of a cluster's coordinator, whose ledger a single process must not go on with: use the cluster, with 'dploda submit' or --cluster, or give another folder with --state", stateDir)
}

// Form begins a new cluster's ledger in a replica that has no entries.
func (s *Store) Form() error {
	if err := refuseTraces(s.stateDir); err != nil {
		return err
	}
	return s.ledger.node.Form()
}

// Handler answers other replicas below /replica/; see blobs.Node.
func (s *Store) Handler() http.Handler { return s.files.Handler() }

// Node returns this replica's raft node.
func (s *Store) Node() *replica.Node { return s.ledger.node }

// Leads reports whether this replica leads, as far as it knows, and in which
// term: only an accepted proposal proves it.
func (s *Store) Leads() (term uint64, leading bool) { return s.ledger.leads() }

// WhileLeading returns a context that ends with ctx, or when this replica stops leading in term. The caller must call
// stop.
func (s *Store) WhileLeading(ctx context.Context, term uint64) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		for {
			changed := s.Watch()
			if now, leads := s.Leads(); !leads || now != term {
				cancel()
				return
			}
			select {
			case <-ctx.Done():
				return
			case <-changed:
			}
		}
	})
	return ctx, func() {
		cancel()
		watching.Wait()
	}
}

// Watch returns a channel that is closed at the next change of the ledger, the jobs or the leader.
func (s *Store) Watch() <-chan struct{} { return s.ledger.fsm.watch() }

// Jobs returns the cluster's replicated state other than the ledger.
func (s *Store) Jobs() jobs.View { return s.ledger.fsm.jobsView() }

// ProposeJob proposes an entry about the cluster's jobs. ErrDeposed says that it was certainly not accepted.
func (s *Store) ProposeJob(e jobs.Entry) (jobs.Answer, error) { return s.ledger.proposeJob(e) }

// Replicas shares files with the other replicas.
func (s *Store) Replicas() Replicas { return s.replicas }

// Barrier waits until this replica has applied every accepted entry. It must be the leader.
func (s *Store) Barrier() error { return s.ledger.barrier() }

// Agree returns the content of a private file that is the same on all replicas. If there is none, the leader calls
// make. If several leaders made one, the first hash in the log counts. The content must include something random, so
// that its hash reveals nothing.
func (s *Store) Agree(ctx context.Context, path string, make func() ([]byte, error)) ([]byte, error) {
	for {
		changed := s.Watch()
		if hash, ok := s.Jobs().AgreedOn(path); ok {
			return s.private(ctx, path, hash)
		}
		term, leading := s.Leads()
		if !leading {
			select {
			case <-ctx.Done():
				return nil, ctx.Err()
			case <-changed:
				continue
			}
		}
		if err := s.propose(ctx, term, path, make); err != nil {
			if !MayHaveMoved(err) {
				return nil, err
			}
			if err := pause(ctx, leadAgain); err != nil {
				return nil, err
			}
		}
	}
}

// MayHaveMoved reports whether an error of ProposeJob, or of other work of a leader, may be only a change of leader:
// another replica may lead now, or the entry may have been accepted after all. The caller should look at the state
// again, and retry.
func MayHaveMoved(err error) bool {
	return errors.Is(err, ErrDeposed) || errors.Is(err, replica.ErrUnknown)
}

func (s *Store) propose(ctx context.Context, term uint64, path string, make func() ([]byte, error)) error {
	if err := s.Barrier(); err != nil {
		return err
	}
	if _, ok := s.Jobs().AgreedOn(path); ok {
		return nil
	}
	content, err := make()
	if err != nil {
		return err
	}
	if err := s.replicas.PublishPrivate(ctx, term, path, content); err != nil {
		return s.ledger.deposedOr(err)
	}
	_, err = s.ProposeJob(jobs.Agree{Path: path, Hash: sha256.Sum256(content)})
	return err
}

// private reads a private file. It fetches the file from another replica if this one lacks it, or has one with another
// hash.
func (s *Store) private(ctx context.Context, path string, hash jobs.Hash) ([]byte, error) {
	local := filepath.Join(s.stateDir, filepath.FromSlash(path))
	lacks := lacking{store: s}
	for {
		content, err := readAgreed(local, hash)
		if content != nil || err != nil {
			return content, err
		}
		missing := s.replicas.FetchPrivate(ctx, path, hash)
		if missing == nil {
			// A former leader may have overwritten it meanwhile, so check the hash again.
			if content, err := readAgreed(local, hash); content != nil || err != nil {
				return content, err
			}
			missing = errors.New("another one comes in its place")
		}
		if !s.others() {
			return nil, fmt.Errorf("the private file %s is missing or damaged, and there is no other coordinator that could have it: put it back from a copy", path)
		}
		if err := lacks.wait(ctx, absent{"the private file " + path, missing}, func(ctx context.Context) error { return pause(ctx, followAgain) }); err != nil {
			return nil, err
		}
	}
}

// readAgreed returns nil if the file is missing or has another hash.
func readAgreed(local string, hash jobs.Hash) ([]byte, error) {
	content, err := os.ReadFile(local)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, err
	case sha256.Sum256(content) != [32]byte(hash):
		clear(content)
		return nil, nil
	}
	return content, nil
}

// tagsKey is where package tags keeps the key of the images' tags.
const tagsKey = "site.key"

// KeyTags makes the key of the images' tags, if there is none. With the key at hand, the tags are computed while the
// images are first read, which saves a second pass.
func (s *Store) KeyTags(ctx context.Context) error {
	if err := s.shareTags(ctx); err != nil {
		return err
	}
	_, err := tags.Open(s.stateDir, len(versionsOf(s.View())))
	return err
}

// shareTags fetches the key of the tags, and the tags of these versions, to this replica.
func (s *Store) shareTags(ctx context.Context, versions ...ledger.VersionID) error {
	if s.ledger.single {
		return nil
	}
	if _, err := s.Agree(ctx, tagsKey, randomKey); err != nil {
		return err
	}
	for _, v := range versions {
		_ = s.fetchTags(ctx, v) // package tags reports a file that is still missing
	}
	return nil
}

// tagsPending ends the name of a version's tags until the ledger has attached the version.
const tagsPending = ".pending"

func tagsPath(v ledger.VersionID) string { return "domains/" + v.String() + ".tags" }

// publishTags copies the prepared tags of a version to a majority of replicas.
func (s *Store) publishTags(ctx context.Context, term uint64, v ledger.VersionID) error {
	if s.ledger.single {
		return nil
	}
	path := tagsPath(v) + tagsPending
	content, err := os.ReadFile(filepath.Join(s.stateDir, path))
	if err != nil {
		return err
	}
	return s.replicas.PublishPrivate(ctx, term, path, content)
}

// namedCheckpoints returns the checkpoints that the log names, oldest first.
func (s *Store) namedCheckpoints(run ledger.RunID, phase string) (refs []checkpoint.Ref) {
	refs = s.carriedCheckpoints(run, phase)
	for _, j := range s.Jobs().Jobs {
		if j.Run != jobs.ID(run) {
			continue
		}
		for _, c := range j.Named(phase) {
			refs = append(refs, checkpoint.Ref{Label: checkpointLabel(int(c.Charges)), Hash: c.Hash})
		}
	}
	return refs
}

// nameCheckpoint puts a checkpoint's name into the log, if the run is a cluster's job.
func (s *Store) nameCheckpoint(run ledger.RunID, p Position, ref checkpoint.Ref, size int) error {
	for _, j := range s.Jobs().Jobs {
		if j.Run != jobs.ID(run) {
			continue
		}
		_, err := s.ProposeJob(jobs.NameCheckpoint{Job: j.Job, Checkpoint: jobs.Checkpoint{
			Phase: p.Phase, Commits: uint64(p.Commits), Charges: uint64(p.Charges), Hash: ref.Hash, Size: int64(size)}})
		return err
	}
	return nil
}

const (
	// followAgain is how long a replica that lacks a file waits before it asks again.
	followAgain = time.Second
	// leadAgain is how long a leader that has lost its majority waits before it checks who leads.
	leadAgain = 20 * time.Millisecond
)

// pause waits for d. If ctx ends first, it returns ErrStopped with ctx's error.
func pause(ctx context.Context, d time.Duration) error {
	if err := clock.Sleep(ctx, d); err != nil {
		return fmt.Errorf("%w: %w", ErrStopped, err)
	}
	return nil
}
