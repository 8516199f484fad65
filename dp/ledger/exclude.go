package ledger

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"

	"github.com/dploda/dploda/dp/plan"
)

// A SiteSet has bit i set for site i of a Roster.
type SiteSet uint64

// Has reports whether a site is in the set.
func (s SiteSet) Has(site int) bool { return s>>site&1 != 0 }

// Len counts the sites of the set.
func (s SiteSet) Len() int { return bits.OnesCount64(uint64(s)) }

// Names returns those of the roster's sites in a set.
func (r *Roster) Names(set SiteSet) (names []string) {
	for i, name := range r.Sites {
		if set.Has(i) {
			names = append(names, name)
		}
	}
	return names
}

// Exclude leaves sites out of a joint run, for good. Later charges pay for plan.Mechanism.Without.
//
// An open Plan that was charged before the Exclude is called stale. It stays charged, since the sites that are left
// out may yet complete its total. It is committed if one of the remaining sites has that total, and otherwise
// replaced by a new Plan.
type Exclude struct {
	Run     RunID
	Prev    Hash
	Without SiteSet // includes those of the Exclude before
}

func (e Exclude) head() (byte, RunID, Hash) { return kindExclude, e.Run, e.Prev }
func (e Exclude) validate() error           { return nil }

func (e Exclude) appendFields(b []byte) []byte {
	return binary.BigEndian.AppendUint64(b, uint64(e.Without))
}

// A Stretch is a run of committed steps of one joint phase in which the same sites took part.
type Stretch struct {
	Phase    int // index into the run's phases
	From, To int // the steps [From, To)
	Without  SiteSet
}

func (r *run) exclude(e Exclude) error {
	roster := r.admit.Roster
	switch i := r.current(); {
	case i < 0 || !r.admit.Phases[i].Joint():
		return errors.New("sites are left out of a run that has no joint phase left")
	case e.Without>>len(roster.Sites) != 0 || e.Without.Has(roster.Self):
		return errors.New("only other sites of a run's roster can be left out")
	case e.Without == r.without || r.without&^e.Without != 0:
		return errors.New("a roster can only become smaller")
	}
	for _, m := range r.admit.Phases[r.current():] {
		if !m.FitsWithout(e.Without.Len()) {
			return fmt.Errorf("the noise of the remaining sites together would overflow the sums of phase %q: "+
				"leave out more sites, or go on alone", m.Phase)
		}
	}
	r.without = e.Without
	return nil
}

// stale reports that the open Plan was charged before the last Exclude.
func (r *run) stale() bool { return r.open != nil && r.open.charged && r.open.without != r.without }

// noteSites adds the open Plan's step to the run's stretches.
func (r *run) noteSites() {
	phase := r.current()
	if !r.admit.Phases[phase].Joint() {
		return
	}
	if n := len(r.stretches); n > 0 && r.stretches[n-1].Phase == phase && r.stretches[n-1].Without == r.open.without {
		r.stretches[n-1].To++
		return
	}
	step := int(r.open.plan.Step)
	r.stretches = append(r.stretches, Stretch{Phase: phase, From: step, To: step + 1, Without: r.open.without})
}

// Mechanism returns what the next charge of a phase pays for: the admitted mechanism, among the remaining sites.
func (v RunView) Mechanism(phase int) plan.Mechanism {
	return v.Admit.Phases[phase].Without(v.Without.Len())
}
