package jobs

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Agree fixes the content of a private file by its hash: of the files that
// replicas proposed under one path in a change of leaders, the first is the one
// that all use. The file itself is a secret and travels beside the log.
type Agree struct {
	Path string `json:"path"`   // in the state folder, with slashes
	Hash Hash   `json:"sha256"` // of random content, so that it tells nothing
}

// Announce says at which addresses a replica is reached.
type Announce struct {
	Replica string `json:"replica"` // its id in the log
	Port    string `json:"port"`    // HOST:PORT of raft and HTTP
	Bus     string `json:"bus"`     // HOST:PORT where workers reach its message bus
	Routes  string `json:"routes"`  // HOST:PORT where the other replicas' buses reach it; empty where the bus is the site's own
}

// Forget takes the addresses of a replica that was removed out of the state, and
// what it has said.
type Forget struct {
	Replica string `json:"replica"`
	// ForGood is an operator's word: the replica does not come back under its id.
	ForGood bool `json:"for_good,omitempty"`
}

// Limits of the state.
const (
	maxAgreed   = 10_000
	maxReplicas = 64 // announced
	maxReplica  = 80 // bytes of a replica's id
	maxRemoved  = 256
)

func (Agree) kind() string    { return "agree" }
func (Announce) kind() string { return "announce" }
func (Forget) kind() string   { return "forget" }

func (e Agree) validate() error {
	if !validPath(e.Path) {
		return fmt.Errorf("%q is not the path of a file", e.Path)
	}
	if e.Hash == (Hash{}) {
		return fmt.Errorf("the file %s has no hash", e.Path)
	}
	return nil
}

func (e Announce) validate() error {
	if err := checkReplica(e.Replica); err != nil {
		return err
	}
	addresses := []string{e.Port, e.Bus}
	if e.Routes != "" {
		addresses = append(addresses, e.Routes)
	}
	for _, address := range addresses {
		if i := strings.LastIndexByte(address, ':'); i < 1 || i == len(address)-1 || !plainText(address) || len(address) > maxPath {
			return fmt.Errorf("replica %s cannot be reached at %q", e.Replica, address)
		}
	}
	return nil
}

func (e Forget) validate() error { return checkReplica(e.Replica) }

func checkReplica(id string) error {
	if id == "" || len(id) > maxReplica || !plainText(id) {
		return fmt.Errorf("%q is not the id of a replica", id)
	}
	return nil
}

// agree changes nothing where something was agreed before: the proposer reads
// what.
func (m *Machine) agree(e Agree) (bool, error) {
	i, found := slices.BinarySearchFunc(m.s.Agreed, e.Path, func(a Agree, path string) int { return strings.Compare(a.Path, path) })
	if found {
		return false, nil
	}
	if len(m.s.Agreed) >= maxAgreed {
		return false, fmt.Errorf("%d private files are agreed on, more cannot be", maxAgreed)
	}
	m.s.Agreed = slices.Insert(m.s.Agreed, i, e)
	return true, nil
}

// AgreedOn is the hash of the private file under path, false if none is agreed on.
func (v View) AgreedOn(path string) (Hash, bool) {
	i, found := slices.BinarySearchFunc(v.Agreed, path, func(a Agree, path string) int { return strings.Compare(a.Path, path) })
	if !found {
		return Hash{}, false
	}
	return v.Agreed[i].Hash, true
}

func (m *Machine) announce(e Announce) (bool, error) {
	if err := m.s.StaysOut(e.Replica); err != nil {
		return false, err
	}
	i, found := slices.BinarySearchFunc(m.s.Replicas, e.Replica, byReplica)
	switch {
	case found && m.s.Replicas[i] == e:
		return false, nil
	case found:
		m.s.Replicas[i] = e
		return true, nil
	case len(m.s.Replicas) >= maxReplicas:
		return false, fmt.Errorf("%d replicas are known, more cannot be; remove those that are gone", maxReplicas)
	}
	m.s.Replicas = slices.Insert(m.s.Replicas, i, e)
	return true, nil
}

func (m *Machine) forget(e Forget) bool {
	i, found := slices.BinarySearchFunc(m.s.Replicas, e.Replica, byReplica)
	if found {
		m.s.Replicas = slices.Delete(m.s.Replicas, i, i+1)
		m.forgetDestroyed(e.Replica)
	}
	if !e.ForGood || slices.Contains(m.s.Removed, e.Replica) {
		return found
	}
	m.s.Removed = append(m.s.Removed, e.Replica)
	m.s.Removed = slices.Delete(m.s.Removed, 0, max(0, len(m.s.Removed)-maxRemoved))
	return true
}

// StaysOut is why a replica may not join under this id; nil if it may.
func (v View) StaysOut(replica string) error {
	if slices.Contains(v.Removed, replica) {
		return fmt.Errorf("replica %s was removed from this cluster for good: to let its coordinator join anew, start it with a new --state folder", replica)
	}
	return nil
}

func byReplica(a Announce, id string) int { return strings.Compare(a.Replica, id) }

// checkReplicas holds what entries keep of the lists above.
func (v View) checkReplicas() error {
	if len(v.Agreed) > maxAgreed || len(v.Replicas) > maxReplicas || len(v.Removed) > maxRemoved {
		return errors.New("it holds too many private files or replicas")
	}
	for _, id := range v.Removed {
		if err := checkReplica(id); err != nil {
			return err
		}
	}
	for i, a := range v.Agreed {
		if err := a.validate(); err != nil {
			return err
		}
		if i > 0 && a.Path <= v.Agreed[i-1].Path {
			return errors.New("its private files are not in order")
		}
	}
	for i, r := range v.Replicas {
		if err := errors.Join(r.validate(), v.StaysOut(r.Replica)); err != nil {
			return err
		}
		if i > 0 && r.Replica <= v.Replicas[i-1].Replica {
			return errors.New("its replicas are not in order")
		}
	}
	return nil
}
