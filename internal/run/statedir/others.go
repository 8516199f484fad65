package statedir

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/format/terminal"
)

// ErrSecondBudget is wrapped by refusals of what another ledger has charged.
var ErrSecondBudget = errors.New("a second ledger would give the same images a second budget")

// ClusterDir is the default folder of 'dploda cluster start' and 'join'.
func ClusterDir() (string, error) {
	state, err := Dir("")
	if err != nil {
		return "", err
	}
	return state + "-cluster", nil
}

// Others are the ledgers on this machine other than the one that is about to be used: those in the
// default state folder, in the default cluster folder, in the cluster folder that holds
// $DPLODA_IDENTITY, and those that this user has restored.
type Others struct {
	State   string      // the folder of the ledger in use; "" for a cluster's, seen from a client
	Cluster string      // that cluster's name
	Known   ledger.View // what that cluster's ledger holds, including what was carried into it
}

// localFolders returns the places on this machine where a ledger may be.
func localFolders() (folders []string) {
	if state, err := Dir(""); err == nil {
		folders = append(folders, state)
	}
	if machine, err := ClusterDir(); err == nil {
		folders = append(folders, filepath.Join(machine, "state"))
	}
	if identity := os.Getenv("DPLODA_IDENTITY"); filepath.Base(identity) == "operator" {
		folders = append(folders, filepath.Join(identity, "..", "state"))
	}
	return slices.Compact(append(folders, restoredFolders()...))
}

// CoordinatorsFolder returns the state folder of a cluster's coordinator on this machine.
func CoordinatorsFolder(cluster, state string) (string, error) {
	folders := localFolders()
	if state != "" {
		folders = []string{state}
	}
	at := slices.IndexFunc(folders, func(dir string) bool { return clusterOf(dir) == cluster })
	if at < 0 {
		return "", ErrTagsElsewhere
	}
	return folders[at], nil
}

func (o Others) folders() []string {
	return slices.DeleteFunc(localFolders(), func(dir string) bool {
		if successorOf(dir) != "" {
			return true // the restored one counts all that this one does, and is the one to name
		}
		return o.State != "" && sameSite(o.State, dir) || o.Cluster != "" && clusterOf(dir) == o.Cluster || len(tags.Versions(dir)) == 0
	})
}

// siteKeyFile holds the key of the tags in a state folder.
const siteKeyFile = "site.key"

// sameSite reports whether two folders hold one ledger: its key stays with it when it is
// replicated, carried or restored.
func sameSite(a, b string) bool {
	first, err1 := os.ReadFile(filepath.Join(a, siteKeyFile))
	second, err2 := os.ReadFile(filepath.Join(b, siteKeyFile))
	return err1 == nil && err2 == nil && bytes.Equal(first, second)
}

// clusterOf is the cluster of a coordinator's state folder; "" for other folders.
func clusterOf(dir string) string {
	name, _ := os.ReadFile(filepath.Join(dir, "ledger", "cluster"))
	return string(bytes.TrimSpace(name))
}

// RefuseImages refuses images that another ledger has charged, or admitted a run on. It calls
// tagsOf only if another ledger knows any images.
func (o Others) RefuseImages(tagsOf func(key []byte) ([]tags.Tag, error)) error {
	for _, dir := range o.folders() {
		versions := slices.DeleteFunc(tags.Versions(dir), func(v [16]byte) bool {
			return slices.ContainsFunc(o.Known.Domains, func(d ledger.DomainView) bool { return slices.Contains(d.Versions, ledger.VersionID(v)) })
		})
		err := tags.RefuseOverlap(dir, versions, tagsOf, func(version [16]byte) error {
			// A ledger that is in use cannot be read, and its tags alone decide.
			if view, err := viewOf(dir); err == nil && !o.spends(view, func(a ledger.Admit) bool { return a.Version == version }) {
				return nil
			}
			return fmt.Errorf("the ledger in %s has charged some of these images, and %w: %s", dir, ErrSecondBudget, o.remedy(dir))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// RefuseDomain refuses the name of a data domain that another ledger has charged. It is for when
// no images are at hand, and skips ledgers that are in use.
func (o Others) RefuseDomain(name string) error {
	for _, dir := range o.folders() {
		if view, err := viewOf(dir); err == nil {
			if err := o.refuseDomainIn(view, name, "the ledger in "+dir, o.remedy(dir)); err != nil {
				return err
			}
		}
	}
	return nil
}

// RefuseClusterDomain refuses, for a local ledger, the name of a data domain that a cluster has charged.
func RefuseClusterDomain(cluster ledger.View, name string) error {
	return Others{}.refuseDomainIn(cluster, name, "the cluster's ledger", useCluster)
}

func (o Others) refuseDomainIn(view ledger.View, name, where, remedy string) error {
	if !o.spends(view, func(a ledger.Admit) bool { return a.Domain == name }) {
		return nil
	}
	return fmt.Errorf("%s has charged data domain %q, and %w: %s. If these are other people's images, choose another name", where, name, ErrSecondBudget, remedy)
}

// spends reports whether view has a matching run that was charged or still may be, and that the
// ledger in use does not count.
func (o Others) spends(view ledger.View, matches func(ledger.Admit) bool) bool {
	return slices.ContainsFunc(view.Runs, func(r ledger.RunView) bool {
		_, counted := o.Known.Run(r.Admit.Run)
		return !counted && matches(r.Admit) && (!r.Closed || Charged(r))
	})
}

// Charged reports whether a run has spent anything.
func Charged(r ledger.RunView) bool {
	return slices.ContainsFunc(r.Phases, func(p ledger.PhaseView) bool { return p.Charges > 0 })
}

const useCluster = "use that cluster, with DPLODA_CLUSTER set and 'dploda submit'"

func (o Others) remedy(dir string) string {
	switch {
	case clusterOf(dir) != "":
		return useCluster
	case coordinator.RefuseCarried(dir) != nil:
		return "that ledger was carried into a cluster, so " + useCluster
	case o.State != "" && clusterOf(o.State) == "":
		return "use that ledger, with --state " + terminal.Quote(dir)
	}
	return fmt.Sprintf("use that ledger with 'dploda run', or carry it into a new cluster with 'dploda cluster start HOST --dir NEW --from-site %s'", terminal.Quote(dir))
}

func viewOf(dir string) (ledger.View, error) {
	events, err := coordinator.ReadLedger(dir)
	if err != nil {
		return ledger.View{}, err
	}
	return ledger.Verify(events)
}

// Carriable reports whether a state folder holds a single machine's ledger with a private data
// domain, and how many of its private runs are unfinished.
func Carriable(dir string) (unfinished int, ok bool) {
	if clusterOf(dir) != "" || coordinator.RefuseCarried(dir) != nil {
		return 0, false
	}
	view, err := viewOf(dir)
	if err != nil { // there is none, or a run is using it
		return 0, len(tags.Versions(dir)) > 0
	}
	for _, r := range view.Runs {
		if d, _ := view.Domain(r.Admit.Domain); !d.Register.Public && !r.Closed && !r.Complete() {
			unfinished++
		}
	}
	return unfinished, slices.ContainsFunc(view.Domains, func(d ledger.DomainView) bool { return !d.Register.Public })
}
