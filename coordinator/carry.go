package coordinator

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/format/jsonfile"
	"github.com/dploda/dploda/internal/replica"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/system/disk"
)

// Origin is a site without a cluster, whose ledger becomes that of a new cluster.
type Origin struct {
	State string // the site's state folder; no process may be using it
	// Identities holds the private/identity.json of each run that is to continue in the cluster.
	Identities map[jobs.ID][]byte
}

const (
	// carriedFile in a site's state folder says that its ledger was carried into a cluster.
	carriedFile = "carried"
	// partialFolder is renamed to ledgerFolder once the whole site has been carried.
	partialFolder = ledgerFolder + ".partial"
)

// carried is the content of carriedFile. It names the one replica that may take the ledger, by its random id. A
// coordinator whose disk was wiped has a new id, so it cannot take the site's ledger a second time. That copy would
// lack the charges that the cluster has made since.
type carried struct {
	Cluster string `json:"cluster"`
	Replica string `json:"replica"`
	Entries int    `json:"ledger_entries"`
	Head    string `json:"ledger_head"`
}

func (m carried) String() string {
	return fmt.Sprintf("cluster %s by coordinator %s", m.Cluster, replica.Name(raft.ServerID(m.Replica)))
}

// readCarried returns a state folder's carriedFile, or nil if there is none. A damaged file is an error, since it still
// shows that the ledger was carried somewhere.
func readCarried(stateDir string) (*carried, error) {
	file := filepath.Join(stateDir, carriedFile)
	b, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	m := &carried{}
	if err := jsonfile.DecodeStrict(b, m); err != nil {
		return nil, fmt.Errorf("%s is damaged; it says that the ledger beside it was carried into a cluster: use that cluster", file)
	}
	return m, nil
}

// RefuseCarried refuses a site whose ledger was carried into a cluster, because this copy does not know what the
// cluster has spent since.
func RefuseCarried(stateDir string) error {
	m, err := readCarried(stateDir)
	if err != nil || m == nil {
		return err
	}
	return fmt.Errorf("the ledger in %s was carried into %v and goes on there alone: use the cluster, with 'dploda submit' or --cluster, or give another folder with --state; if that coordinator was never ready, start it again by the same command", stateDir, m)
}

// refusePartial refuses a state folder into which a site has been carried only in part.
func refusePartial(stateDir string) error {
	if _, err := os.Stat(filepath.Join(stateDir, partialFolder)); err != nil {
		return nil
	}
	return fmt.Errorf("a site was about to be carried into %s: start this coordinator again with --init and --from-site, as before", stateDir)
}

// migration is one attempt to carry a site.
type migration struct {
	from      Origin
	to        string // the coordinator's state folder
	cluster   *Cluster
	address   raft.ServerAddress
	events    [][]byte
	view      ledger.View
	agreed    []jobs.Agree // the hashes of the copied private files, for the cluster's log
	interrupt func(step string) error
}

// carry makes the ledger of c.From, with its keys, tags and checkpoints, the ledger of the new cluster. It first
// marks the site as carried, and only then makes the cluster's ledger usable, so that the two copies can never both
// spend. After a crash in between, neither can, and the same command continues. Last it destroys the runs' secrets
// at the site. If all this was done before, it does nothing.
func carry(stateDir string, c *Cluster) error {
	mig := &migration{from: *c.From, to: stateDir, cluster: c, address: raft.ServerAddress(c.Port.RaftLayer().Addr().String()), interrupt: c.interrupt}
	if mig.interrupt == nil {
		mig.interrupt = func(string) error { return nil }
	}
	if replica.HasID(filepath.Join(stateDir, ledgerFolder)) {
		return mig.wasCarried()
	}
	if err := mig.checkPlaces(); err != nil {
		return err
	}
	if err := os.MkdirAll(stateDir, 0o700); err != nil {
		return fmt.Errorf("the state folder %s cannot be made; choose another with --state: %w", stateDir, err)
	}
	for _, dir := range []string{mig.from.State, stateDir} {
		held, err := lockDirectory(dir)
		if err != nil {
			return err
		}
		defer held.Close()
	}
	if err := mig.read(); err != nil {
		return err
	}
	id, err := mig.mark()
	if err != nil {
		return err
	}
	if err := mig.copyFiles(); err != nil {
		return fmt.Errorf("%s cannot be carried into %s: %w", mig.from.State, stateDir, err)
	}
	return mig.found(id)
}

// wasCarried is called if the coordinator has a ledger already. It returns an error unless that ledger is the site's.
func (mig *migration) wasCarried() error {
	id, err := replica.ReadOrMakeID(filepath.Join(mig.to, ledgerFolder), mig.cluster.Name)
	if err != nil {
		return err
	}
	if _, err := os.Stat(mig.from.State); errors.Is(err, fs.ErrNotExist) {
		return nil // the site's folder was removed after it was carried
	}
	if m, err := readCarried(mig.from.State); err != nil {
		return err
	} else if m != nil && m.Replica == string(id) {
		return mig.dropSecrets()
	}
	return fmt.Errorf("%s holds a cluster's ledger already, and that in %s is another one: two ledgers cannot be merged; start this coordinator without --from-site, and go on with the other ledger where it is", mig.to, mig.from.State)
}

// checkPlaces refuses a source that is no site's state folder, and a target that cannot take it.
func (mig *migration) checkPlaces() error {
	dir := filepath.Join(mig.from.State, ledgerFolder)
	if replica.HasID(dir) {
		return fmt.Errorf("%s is the state folder of a cluster's coordinator: start that one, and join its cluster with --join", mig.from.State)
	}
	if _, err := os.Stat(filepath.Join(dir, ledgerFile)); err != nil {
		return fmt.Errorf("there is no ledger in %s; name the state folder of the site with --from-site: %w", mig.from.State, err)
	}
	if a, err := os.Stat(mig.from.State); err == nil {
		if b, err := os.Stat(mig.to); err == nil && os.SameFile(a, b) {
			return fmt.Errorf("--from-site and --state both name %s: give the coordinator a new folder with --state", mig.to)
		}
	}
	if _, err := os.Stat(filepath.Join(mig.to, partialFolder)); err == nil {
		return nil // an earlier attempt at the same migration
	}
	for _, name := range []string{ledgerFolder, "runs", "domains", "jobs", tagsKey, carriedFile} {
		if _, err := os.Stat(filepath.Join(mig.to, name)); err == nil {
			return fmt.Errorf("%s is not empty (%s); a site is carried into a new folder (--state)", mig.to, name)
		}
	}
	return nil
}

// read reads the site's ledger and verifies every entry. It refuses a ledger that was rolled back, or carried to
// another coordinator.
func (mig *migration) read() (err error) {
	if mig.events, err = readLog(filepath.Join(mig.from.State, ledgerFolder)); err != nil {
		return err
	}
	if mig.view, err = ledger.Verify(mig.events); err != nil {
		return err
	}
	if err := unknownVersion(mig.from.State, mig.view); err != nil {
		return err
	}
	m, err := readCarried(mig.from.State)
	if err != nil || m == nil {
		return err
	}
	partial := filepath.Join(mig.to, partialFolder)
	if id, _ := os.ReadFile(filepath.Join(partial, "replica")); strings.TrimSpace(string(id)) != m.Replica {
		return fmt.Errorf("the ledger in %s was carried into %v before, and may have been spent there: join that cluster with --join, without --init; if all its coordinators are lost, restore it from a checkpoint", mig.from.State, m)
	}
	if m.Cluster != mig.cluster.Cluster {
		return fmt.Errorf("the ledger in %s was about to be carried into %v, and this certificate is of cluster %s: start this coordinator with its certificate of that cluster", mig.from.State, m, mig.cluster.Cluster)
	}
	if m.Entries != mig.view.Entries || m.Head != mig.view.Head.String() {
		return fmt.Errorf("the ledger in %s is not the one that was marked to be carried into %v: it was changed since, and what was spent is not known", mig.from.State, m)
	}
	return nil
}

// mark writes carriedFile, which assigns the site's ledger to this coordinator and no other. It returns the
// coordinator's id.
func (mig *migration) mark() (raft.ServerID, error) {
	partial := filepath.Join(mig.to, partialFolder)
	if err := replica.CheckCluster(partial, mig.cluster.Cluster); err != nil {
		return "", err
	}
	id, err := replica.ReadOrMakeID(partial, mig.cluster.Name)
	if err == nil {
		err = mig.interrupt("before mark")
	}
	if err != nil {
		return "", err
	}
	b, err := json.Marshal(carried{Cluster: mig.cluster.Cluster, Replica: string(id), Entries: mig.view.Entries, Head: mig.view.Head.String()})
	if err != nil {
		return "", err
	}
	if err := checkpoint.WriteFile(filepath.Join(mig.from.State, carriedFile), append(b, '\n')); err != nil {
		return "", err
	}
	return id, mig.interrupt("marked")
}

// copyFiles copies the site's tags, withdrawals and their key, and the secrets and files of its unfinished runs. It
// lists in mig.agreed the files that the cluster's log must name.
func (mig *migration) copyFiles() error {
	if err := mig.copyPrivate(tagsKey); err != nil {
		return err
	}
	withdrawals, err := tags.Withdrawals(mig.from.State)
	if err != nil {
		return err
	}
	for _, name := range withdrawals {
		if err := errors.Join(checkpoint.MakeDirectory(filepath.Dir(mig.there(name))), mig.copyPrivate(name)); err != nil {
			return err
		}
	}
	for _, v := range versionsOf(mig.view) {
		// If a process ended before it confirmed a version, the tags are still in the pending file.
		for _, name := range []string{tagsPath(v), tagsPath(v) + tagsPending} {
			if err := mig.copyFile(name); err != nil {
				return err
			}
		}
	}
	for _, r := range mig.view.Runs {
		if r.Closed || r.Complete() {
			continue
		}
		if err := mig.copyRun(r); err != nil {
			return err
		}
	}
	return mig.interrupt("copied")
}

func (mig *migration) copyRun(r ledger.RunView) error {
	id := r.Admit.Run
	if err := mig.copyPrivate(keyFile(id)); err != nil {
		return err
	}
	if b := mig.from.Identities[jobs.ID(id)]; b != nil {
		name := identityPath(id)
		if err := errors.Join(checkpoint.MakeDirectory(filepath.Dir(mig.there(name))), checkpoint.WriteFile(mig.there(name), b)); err != nil {
			return err
		}
		mig.agreed = append(mig.agreed, jobs.Agree{Path: name, Hash: sha256.Sum256(b)})
	}
	for _, p := range r.Phases {
		files, err := openPhaseFiles(newAlone(mig.from.State), id, p.Mechanism.Phase)
		if err != nil {
			return err
		}
		for where, store := range map[string]*checkpoint.Store{files.sumsPath: files.sums, files.checkpointsPath: files.checkpoints} {
			refs, err := store.List()
			if err != nil {
				return err
			}
			for _, ref := range refs {
				if _, err := checkpoint.ReadFile(store.Path(ref)); err != nil {
					continue // a damaged file is of no use to the cluster
				}
				name := path.Join(where, filepath.Base(store.Path(ref)))
				if err := mig.copyFile(name); err != nil {
					return err
				}
				if where == files.checkpointsPath && slices.Contains(newestOf(refs), ref) { // an older checkpoint is fetched with the one that continues it
					mig.agreed = append(mig.agreed, jobs.Agree{Path: path.Join(where, ref.Label), Hash: ref.Hash})
				}
			}
		}
	}
	return nil
}

// copyPrivate copies a file whose content all replicas must have, if there is one.
func (mig *migration) copyPrivate(name string) error {
	b, err := os.ReadFile(filepath.Join(mig.from.State, name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer clear(b)
	mig.agreed = append(mig.agreed, jobs.Agree{Path: name, Hash: sha256.Sum256(b)})
	return checkpoint.WriteFile(mig.there(name), b)
}

func (mig *migration) there(name string) string {
	return filepath.Join(mig.to, filepath.FromSlash(name))
}

// copyFile copies a file, if there is one, durably and for this user alone.
func (mig *migration) copyFile(name string) error {
	source, err := os.Open(filepath.Join(mig.from.State, filepath.FromSlash(name)))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer source.Close()
	if err := checkpoint.MakeDirectory(filepath.Dir(mig.there(name))); err != nil {
		return err
	}
	f, err := os.OpenFile(mig.there(name), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, source)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return disk.SyncFolder(filepath.Dir(mig.there(name)))
}

// found founds the cluster: it writes a raft log of the site's ledger and mig.agreed, reads that back, and renames
// partialFolder to ledgerFolder.
func (mig *migration) found(id raft.ServerID) error {
	partial := filepath.Join(mig.to, partialFolder)
	// The previous release might skip entries of this ledger, and forget what they spent.
	self := mig.cluster.Port.RaftLayer().Self()
	requirement, err := jobs.Encode(jobs.Require(self.Reads, self.Version))
	if err != nil {
		return err
	}
	entries := slices.Concat([][]byte{requirement}, mig.events)
	for _, a := range mig.agreed {
		raw, err := jobs.Encode(a)
		if err != nil {
			return err
		}
		entries = append(entries, raw)
	}
	if err := replica.Found(partial, id, mig.address, entries); err != nil {
		return err
	}
	if err := mig.interrupt("founded"); err != nil {
		return err
	}
	back, err := readLog(partial)
	if err != nil {
		return err
	}
	if !slices.EqualFunc(back, mig.events, bytes.Equal) {
		return fmt.Errorf("the ledger that was carried into %s is not that in %s", mig.to, mig.from.State)
	}
	if err := os.Rename(partial, filepath.Join(mig.to, ledgerFolder)); err != nil {
		return err
	}
	if err := disk.SyncFolder(mig.to); err != nil {
		return err
	}
	if err := mig.interrupt("named"); err != nil {
		return err
	}
	return mig.dropSecrets()
}

// dropSecrets destroys the runs' secrets in the site's folder. The cluster destroys only its own copies.
func (mig *migration) dropSecrets() error {
	paths, err := filepath.Glob(filepath.Join(mig.from.State, "*.key"))
	if err != nil {
		return err
	}
	for _, p := range paths {
		var run jobs.ID
		if run.UnmarshalText([]byte(strings.TrimSuffix(filepath.Base(p), ".key"))) != nil {
			continue // the key of the images' tags
		}
		if err := destroyKey(mig.from.State, ledger.RunID(run)); err != nil {
			return err
		}
	}
	return nil
}

// carriedCheckpoints returns the checkpoints of a run that was carried into the cluster. Only one replica has them at
// first, and the others fetch them by these names.
func (s *Store) carriedCheckpoints(run ledger.RunID, phase string) (refs []checkpoint.Ref) {
	where := path.Join("runs", run.String(), phase, "checkpoints") + "/"
	for _, a := range s.Jobs().Agreed {
		if label, ok := strings.CutPrefix(a.Path, where); ok {
			refs = append(refs, checkpoint.Ref{Label: label, Hash: a.Hash})
		}
	}
	return refs
}

// Began reports whether the ledger has admitted the run with this config.
func (s *Store) Began(run jobs.ID, config jobs.Hash) bool {
	r, ok := s.View().Run(ledger.RunID(run))
	return ok && r.Admit.Spec == ledger.Hash(config)
}

// unknownVersion refuses a ledger that lacks a version of data whose tags are on this disk. Such a ledger was rolled
// back, and counts too little ε.
func unknownVersion(stateDir string, view ledger.View) error {
	var known [][16]byte
	for _, v := range versionsOf(view) {
		known = append(known, v)
	}
	path, err := tags.Unknown(stateDir, known)
	if err == nil && path != "" {
		err = fmt.Errorf("the ledger in %s does not know a version of data whose tags are on disk (%s): it was lost, edited or rolled back, and what was spent is not known; restore it", stateDir, path)
	}
	return err
}
