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
	State string // its state folder, which no process uses
	// Identities are private/identity.json of the run folders of runs that are to go
	// on in the cluster.
	Identities map[jobs.ID][]byte
}

const (
	// carriedFile in a site's state folder says that its ledger went on elsewhere.
	carriedFile = "carried"
	// partialFolder takes the name of ledgerFolder when the site is carried whole.
	partialFolder = ledgerFolder + ".partial"
)

// carried is what carriedFile holds. The replica's id is random: a coordinator
// whose disk was wiped is not the one that the ledger was given to, and does not get
// it a second time without what that one spent.
type carried struct {
	Cluster string `json:"cluster"`
	Replica string `json:"replica"`
	Entries int    `json:"ledger_entries"`
	Head    string `json:"ledger_head"`
}

func (m carried) String() string {
	return fmt.Sprintf("cluster %s by coordinator %s", m.Cluster, replica.Name(raft.ServerID(m.Replica)))
}

// readCarried returns the mark of a state folder, nil if there is none. One that
// cannot be read is an error: the folder was carried, who knows where.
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

// RefuseCarried refuses a site whose ledger went on in a cluster: what was spent
// there is not known here.
func RefuseCarried(stateDir string) error {
	m, err := readCarried(stateDir)
	if err != nil || m == nil {
		return err
	}
	return fmt.Errorf("the ledger in %s was carried into %v and goes on there alone: use the cluster, with 'dploda submit' or --cluster, or give another folder with --state; if that coordinator was never ready, start it again by the same command", stateDir, m)
}

// refusePartial refuses the state folder into which a site was not carried whole.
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
	agreed    []jobs.Agree // what the cluster has to know of files
	interrupt func(step string) error
}

// carry makes the ledger of c.From that of the new cluster, with all that belongs
// to it. First the site is marked, then its ledger gets a place where it can be
// spent: a crash in between leaves neither, and the same command goes on. At last
// the runs' secrets are destroyed where they were. It does nothing where all that
// was done before.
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

// wasCarried refuses to bring a second ledger to one that is there.
func (mig *migration) wasCarried() error {
	id, err := replica.ReadOrMakeID(filepath.Join(mig.to, ledgerFolder), mig.cluster.Name)
	if err != nil {
		return err
	}
	if _, err := os.Stat(mig.from.State); errors.Is(err, fs.ErrNotExist) {
		return nil // it is not needed any more
	}
	if m, err := readCarried(mig.from.State); err != nil {
		return err
	} else if m != nil && m.Replica == string(id) {
		return mig.dropSecrets()
	}
	return fmt.Errorf("%s holds a cluster's ledger already, and that in %s is another one: two ledgers cannot be merged; start this coordinator without --from-site, and go on with the other ledger where it is", mig.to, mig.from.State)
}

// checkPlaces refuses what cannot be carried, and where nothing can be carried to.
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
		return nil // the same was begun before
	}
	for _, name := range []string{ledgerFolder, "runs", "domains", "jobs", tagsKey, carriedFile} {
		if _, err := os.Stat(filepath.Join(mig.to, name)); err == nil {
			return fmt.Errorf("%s is not empty (%s); a site is carried into a new folder (--state)", mig.to, name)
		}
	}
	return nil
}

// read reads the site's ledger, entry by entry verified, and refuses one that
// forgot something or was given to another coordinator.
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

// mark gives the site's ledger to this coordinator, whose id it returns, and to
// nobody else.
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

// copyFiles brings the key and the tags of the site's images, and of the runs that
// are not at their end the secrets and files, and notes which these are.
func (mig *migration) copyFiles() error {
	if err := mig.copyPrivate(tagsKey); err != nil {
		return err
	}
	for _, v := range versionsOf(mig.view) {
		// Of a version that a process did not come to confirm the tags lie beside.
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
				if _, err := checkpoint.ReadWhole(store.Path(ref)); err != nil {
					continue // damaged: nobody can use it
				}
				name := path.Join(where, filepath.Base(store.Path(ref)))
				if err := mig.copyFile(name); err != nil {
					return err
				}
				if where == files.checkpointsPath && slices.Contains(newestOf(refs), ref) { // a base is fetched with what continues it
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

// found makes the cluster's log of the site's ledger and what must be known of its
// files, reads it back and gives it its name.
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

// dropSecrets destroys the runs' secrets where they were: the cluster will destroy
// its own, and knows of no others.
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

// carriedCheckpoints are those of a run that was carried into the cluster: they lay
// on one disk, and whoever needs them fetches them by these names.
func (s *Store) carriedCheckpoints(run ledger.RunID, phase string) (refs []checkpoint.Ref) {
	where := path.Join("runs", run.String(), phase, "checkpoints") + "/"
	for _, a := range s.Jobs().Agreed {
		if label, ok := strings.CutPrefix(a.Path, where); ok {
			refs = append(refs, checkpoint.Ref{Label: label, Hash: a.Hash})
		}
	}
	return refs
}

// Began reports whether the ledger knows the run, by this config.
func (s *Store) Began(run jobs.ID, config jobs.Hash) bool {
	r, ok := s.View().Run(ledger.RunID(run))
	return ok && r.Admit.Spec == ledger.Hash(config)
}

// unknownVersion refuses a ledger that does not know a version of data whose tags
// lie on this disk: it under-counts.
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
