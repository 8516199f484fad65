package sites

import (
	"cmp"
	"math/bits"
)

// A Set has bit i set for site i of a Roster.
type Set uint64

func only(site int) Set { return 1 << site }

// everybody returns the set of a roster with so many sites.
func everybody(sites int) Set { return only(sites) - 1 }

func (s Set) has(site int) bool { return s&only(site) != 0 }
func (s Set) len() int          { return bits.OnesCount64(uint64(s)) }
func (s Set) first() int        { return bits.TrailingZeros64(uint64(s)) }

// A Position orders the steps of a run. Step 0 of a phase is a barrier, whose vectors are empty;
// step t+1 is the ledger's step t.
type Position struct {
	Phase uint8
	Step  uint32
}

// Compare orders positions by phase, and then by step.
func (p Position) Compare(q Position) int {
	return cmp.Or(cmp.Compare(p.Phase, q.Phase), cmp.Compare(p.Step, q.Step))
}

// A Stage is one of the additions of a step.
type Stage uint8

const (
	// stageShares adds up the sites' noised sums, or the empty vectors of a barrier.
	stageShares Stage = iota
	// stageTickets comes before that: see Link.Attempt.
	stageTickets
	// stageHandOver has one sender, which gives a total to those that missed it: see Link.Fetch.
	stageHandOver
)

// order returns the stage's place in a step.
func (s Stage) order() int {
	if s == stageTickets {
		return -1
	}
	return int(s)
}

// A Round is one addition. Masks cancel only among sites that agree on all its fields.
type Round struct {
	Position
	Without Set // the sites that are left out of the run
	Stage   Stage
	From    uint8    // the sender of a hand-over
	State   [32]byte // a hash of all that the site has learnt
	Attempt [32]byte // of Link.Attempt; zero in a public round
}

// compare orders the rounds as a site passes through them.
func (r Round) compare(q Round) int {
	return cmp.Or(
		cmp.Compare(r.Without.len(), q.Without.len()),
		r.Position.Compare(q.Position),
		cmp.Compare(r.Stage.order(), q.Stage.order()),
	)
}

// senders returns the sites whose vectors make up the total, in a roster of so many.
func (r Round) senders(sites int) Set {
	if r.Stage == stageHandOver {
		return everybody(sites) & only(int(r.From))
	}
	return everybody(sites) &^ r.Without
}

// public reports that the round's vectors follow from no private image, or were released before.
func (r Round) public() bool { return r.Stage != stageShares || r.Step == 0 }
