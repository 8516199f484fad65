package coordinator

import (
	"errors"
	"testing"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/persons"
)

func TestSampledRunsLeaveOutTheSameConflicts(t *testing.T) {
	t.Parallel()
	for _, sampled := range [][2]bool{{true, false}, {false, true}, {false, false}} {
		dir := memoryDir(t)
		register(t, dir, "patients", 30_000_000)
		runs := []*trial{ofUnits(t, dir, 1, "patients", "Ann:a", "Anne:a", "Bob:b"), ofUnits(t, dir, 2, "patients", "Ann:a", "Bob:b")}
		for n, x := range runs {
			for i := range x.id.Phases {
				if !sampled[n] {
					x.id.Phases[i].QThreshold, x.id.Phases[i].Everyone = 0, true
				}
			}
		}
		units, _ := runs[0].id.Units(nil, false)
		units[0].Conflicting, units[1].Conflicting = true, true
		runs[0].admitted("with a conflict")
		if sampled == [2]bool{} {
			runs[1].admitted("where no run samples")
			continue
		}
		runs[1].refused("with one of the copies", "conflicting copies")
		ofUnits(t, dir, 2, "patients", "Bob:b").admitted("without the copies")
	}
}

func TestEachSiteOfAJointRunKeepsItsUnits(t *testing.T) {
	t.Parallel()
	j, dir := newJointTrial(t, 3, 2, 3), memoryDir(t)
	register(t, dir, "patients", 30_000_000)
	ofUnits(t, dir, 1, "patients", "Ann:a", "Bob:b").admitted("alone")
	j.join(ofUnits(t, dir, 2, "patients", "Ann:ab"), 0).refused("merged in a joint run", "grouped into other units")
	j.join(ofUnits(t, dir, 2, "patients", "Cy:cd"), 0).admitted("joint")
	ofUnits(t, dir, 3, "patients", "Cy:c", "Di:d").refused("split after a joint run", "grouped into other units")
}

// The new leader was a follower when the earlier run was admitted.
func TestANewLeaderRefusesToRegroup(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil, 2, "c1", "c2", "c3")
	c.onLeader(func(l *testReplica) error {
		return l.store.Propose(func(prev ledger.Hash) ledger.Entry {
			r := domain.Register("patients", ledger.Budget{EpsilonMicro: 30e6, DeltaNumerator: 1, DeltaExponent: 5}, ledger.UnitImage, ledger.AddRemove)
			r.Prev = prev
			return r
		})
	})
	admit := func(l *testReplica, id byte, units ...string) error {
		x := ofUnits(t, l.dir, id, "patients", units...)
		x.change = func(o *Options) { o.Store = l.store }
		admitted, err := x.open()
		if err == nil {
			admitted.Close()
		}
		return err
	}
	var first *testReplica
	c.onLeader(func(l *testReplica) error { first = l; return admit(l, 1, "Ann:a", "Bob:b") })
	first.kill()
	c.onLeader(func(l *testReplica) error {
		if err := admit(l, 2, "Ann:ab"); err == nil {
			t.Error("the new leader has merged two units")
		} else if !errors.Is(err, persons.Regrouped) {
			return err
		}
		return admit(l, 3, "Ann:a", "Bob:bc")
	})
}
