package sites

import (
	"cmp"
	"crypto/ed25519"
)

// A Standing is how far a site's ledger has come. Sites sign theirs and compare them, so a site
// that has fallen behind or was rolled back needs no memory or honesty of the relay to find out.
type Standing struct {
	At      Position // of the step that the site is to commit next
	Without Set      // the sites that it has left out

	Totals       uint32 // committed, in all phases
	TotalWithout Set    // the sites that took no part in the last of them

	Sent        bool // it has a share of the step At, which may have left
	SentWithout Set  // the sites that were left out when it drew that share
	Bound       bool // that share is bound to an attempt
}

// sending reports that the site's share is for its present roster.
func (s Standing) sending() bool { return s.Sent && s.SentWithout == s.Without }

// compare orders the standings of one site. Only a rollback leads to a lower one.
func (s Standing) compare(t Standing) int {
	rank := map[bool]int{true: 1}
	return cmp.Or(
		cmp.Compare(s.Totals, t.Totals),
		cmp.Compare(s.At.Phase, t.At.Phase),
		cmp.Compare(s.Without.len(), t.Without.len()),
		cmp.Compare(rank[s.sending()], rank[t.sending()]),
	)
}

// lacksShareOf reports that a partner has come further than it could with the shares that s knows of.
func (s Standing) lacksShareOf(partner Standing) bool {
	switch {
	case partner.Totals > s.Totals:
		return partner.Totals-s.Totals > 1 || !s.Sent || s.SentWithout != partner.TotalWithout
	case partner.Totals == s.Totals && partner.At == s.At && partner.Without == s.Without:
		return partner.Bound && partner.sending() && !s.sending() // it has had this site's ticket
	}
	return false
}

// A signedStanding is one that the relay can pass on.
type signedStanding struct {
	Site uint8
	Standing
	Signature [ed25519.SignatureSize]byte
}

func (m *Member) signStanding(s Standing) signedStanding {
	return signedStanding{uint8(m.self), s, [ed25519.SignatureSize]byte(m.sign(header(kindStanding, s)))}
}

func (s signedStanding) valid(session string, keys [][32]byte) bool {
	return verify(session, keys, int(s.Site), header(kindStanding, s.Standing), s.Signature[:])
}
