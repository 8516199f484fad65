package jobs

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// Destroyed says that a replica holds the secret of a run that is over no more.
// Until all of them have said so the secret is somewhere, also where a replica was
// away: it is destroyed when that one hears of the run's end.
type Destroyed struct {
	Run     ID     `json:"run"`
	Replica string `json:"replica"`
}

func (Destroyed) kind() string { return "destroyed" }

func (e Destroyed) validate() error {
	if e.Run == (ID{}) {
		return fmt.Errorf("replica %s has destroyed the secret of no run", e.Replica)
	}
	return checkReplica(e.Replica)
}

// SecretPath is where a run's secret is kept in the state folder.
func SecretPath(run ID) string { return run.String() + ".key" }

// destroyed takes the word of replicas that are known, on secrets that there were:
// what else anybody says does not let the state grow.
func (m *Machine) destroyed(e Destroyed) (bool, error) {
	i, said := slices.BinarySearchFunc(m.s.Destroyed, e, compareDestroyed)
	if said {
		return false, nil
	}
	if _, known := slices.BinarySearchFunc(m.s.Replicas, e.Replica, byReplica); !known {
		return false, fmt.Errorf("replica %s is not known", e.Replica)
	}
	if _, agreed := m.s.AgreedOn(SecretPath(e.Run)); !agreed {
		return false, fmt.Errorf("run %s has no secret", e.Run)
	}
	m.s.Destroyed = slices.Insert(m.s.Destroyed, i, e)
	return true, nil
}

// forgetDestroyed forgets what a replica that was removed has said.
func (m *Machine) forgetDestroyed(replica string) {
	m.s.Destroyed = slices.DeleteFunc(m.s.Destroyed, func(d Destroyed) bool { return d.Replica == replica })
	if len(m.s.Destroyed) == 0 {
		m.s.Destroyed = nil
	}
}

func compareDestroyed(a, b Destroyed) int {
	return cmp.Or(slices.Compare(a.Run[:], b.Run[:]), cmp.Compare(a.Replica, b.Replica))
}

// HasDestroyed reports whether a replica has said that it holds the secret of a run
// no more.
func (v View) HasDestroyed(run ID, replica string) bool {
	_, said := slices.BinarySearchFunc(v.Destroyed, Destroyed{run, replica}, compareDestroyed)
	return said
}

// checkDestroyed holds what entries keep of the list.
func (v View) checkDestroyed() error {
	for i, d := range v.Destroyed {
		if err := d.validate(); err != nil {
			return err
		}
		if i > 0 && compareDestroyed(v.Destroyed[i-1], d) >= 0 {
			return errors.New("the secrets that are destroyed are not in order")
		}
	}
	return nil
}
