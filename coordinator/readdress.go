package coordinator

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/internal/replica"
)

// Moved has the old and the new address of a cluster's coordinator.
type Moved struct {
	Name string `json:"name"`
	Was  string `json:"was"`
	Now  string `json:"now"`
}

// Readdress writes new addresses, by the coordinators' names, into the state folder of a stopped coordinator; see
// replica.Readdress. It returns the addresses of all coordinators. It is an error if one still answers at its old
// address, since a cluster that runs in two places would spend one budget twice.
func Readdress(stateDir string, to map[string]string, answers func(name, address string) bool) (moved []Moved, err error) {
	dir := filepath.Join(stateDir, ledgerFolder)
	if !replica.HasID(dir) || !replica.HasLog(dir) {
		return nil, fmt.Errorf("%s is not the state folder of a cluster's coordinator", stateDir)
	}
	held, err := lockDirectory(stateDir)
	if errors.Is(err, ErrInUse) {
		return nil, fmt.Errorf("the coordinator of %s runs: stop it first; where the others lead, its new addresses when it is started again are all that they need", stateDir)
	}
	if err != nil {
		return nil, err
	}
	defer held.Close()
	if _, err := readLog(dir); err != nil { // never write to a damaged log
		return nil, err
	}
	err = replica.Readdress(dir, func(places []replica.Place) (map[raft.ServerID]raft.ServerAddress, error) {
		moved = nil
		for _, p := range places {
			name := replica.Name(p.ID)
			moved = append(moved, Moved{Name: name, Was: string(p.Now), Now: cmp.Or(to[name], string(p.Now))})
		}
		slices.SortFunc(moved, func(a, b Moved) int { return strings.Compare(a.Name, b.Name) })
		if err := checkMoved(moved, to); err != nil {
			return nil, err
		}
		return newAddresses(places, to, answers)
	})
	return moved, err
}

// checkMoved refuses unknown names, and two coordinators at one address.
func checkMoved(moved []Moved, to map[string]string) error {
	var known []string
	at := map[string]string{}
	for _, m := range moved {
		known = append(known, m.Name+"="+m.Was)
		if other, taken := at[m.Now]; taken {
			return fmt.Errorf("coordinators %s and %s cannot both be at %s", other, m.Name, m.Now)
		}
		at[m.Now] = m.Name
	}
	for name := range to {
		if !slices.ContainsFunc(moved, func(m Moved) bool { return m.Name == name }) {
			return fmt.Errorf("there is no coordinator %s; the folder knows %s", name, strings.Join(known, " "))
		}
	}
	return nil
}

// newAddresses returns the addresses in to by the replicas' ids. It fails if a replica still answers at its old
// address.
func newAddresses(places []replica.Place, to map[string]string, answers func(name, address string) bool) (map[raft.ServerID]raft.ServerAddress, error) {
	changes := map[raft.ServerID]raft.ServerAddress{}
	left := make(chan error, 1) // the error for the first replica that still answers
	var asking sync.WaitGroup
	for _, p := range places {
		name := replica.Name(p.ID)
		now, ok := to[name]
		if !ok {
			continue
		}
		changes[p.ID] = raft.ServerAddress(now)
		for _, was := range p.All {
			if string(was) == now {
				continue
			}
			asking.Go(func() {
				if answers(name, string(was)) {
					select {
					case left <- fmt.Errorf("coordinator %s still answers at %s, or hangs there: stop it there, for a cluster that goes on at two places spends one budget twice; nothing was changed", name, was):
					default:
					}
				}
			})
		}
	}
	asking.Wait()
	close(left)
	return changes, <-left
}
