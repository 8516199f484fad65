package ledger

import (
	"fmt"
	"strings"
)

// Correct registers an unused domain again, with another unit, adjacency or budget. Nothing was released under the
// earlier promise, so nobody can have relied on it.
//
// It is an entry of its own because a raft log also holds the entries that were refused: a second
// Register must stay refused when that log is replayed.
type Correct struct{ Register }

func (e Correct) head() (byte, RunID, Hash) { return kindCorrect, RunID{}, e.Prev }

// Unused reports whether a domain is registered and may still be corrected.
func (v View) Unused(name string) bool {
	d, registered := v.Domain(name)
	for _, r := range v.Runs {
		if r.Admit.Domain == name {
			return false
		}
	}
	for _, other := range v.Domains {
		if strings.HasPrefix(other.Register.Domain, name+"@") { // a cohort, which has taken the domain's terms
			return false
		}
	}
	return registered && !d.Register.Public
}

func (m *Machine) correct(e Correct) error {
	if !m.View().Unused(e.Domain) {
		return fmt.Errorf("data domain %q cannot be corrected: it is not registered, or a run has used it", e.Domain)
	}
	d := m.domains[e.Domain]
	d.register, d.budget, d.limit, d.revisions = e.Register, e.Budget, e.Limit, nil
	return nil
}
