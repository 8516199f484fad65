package sites

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// ErrLost says that neither the site nor the relay has a masked vector any more.
var ErrLost = errors.New("this site's summand of the step is lost or damaged, and a second one must not take its place")

// EndedError says that a round has no total, because a site has no charge left for it.
type EndedError struct{ Site string }

func (e *EndedError) Error() string { return fmt.Sprintf("site %s has ended the phase", e.Site) }

// AheadError says that a site has the step's total, and the relay has not: see Link.Fetch.
type AheadError struct{ Site int }

func (e *AheadError) Error() string { return "another site has the total of this step already" }

// RolledBackError says that a signed Standing is beyond what this site's ledger knows.
type RolledBackError struct {
	Signer  string
	Reached Standing
}

func (e *RolledBackError) Error() string {
	return fmt.Sprintf("this site's state folder was rolled back: site %s has signed for summands of it "+
		"that its ledger does not have", e.Signer)
}

// DepartedError says that the roster has no further total, because some of its sites have left it.
type DepartedError struct {
	Causes  []string // a sentence for each
	Without Set      // the sites that this one must leave out
	names   []string // of these
}

func (e *DepartedError) Error() string {
	return fmt.Sprintf("%s. Nothing that was released is lost. To go on, give %s and start the run again; "+
		"to end with the model so far, give 'dploda sites withdraw CONFIG' and start it again",
		strings.Join(e.Causes, "; "), continueCommand(e.names))
}

func continueCommand(without []string) string {
	return "'dploda sites continue CONFIG --without " + strings.Join(without, ",") + "'"
}

// verdict returns why the round cannot have a total, or nil. All that s holds is authentic.
func (x *exchange) verdict(s status) error {
	if err := x.rolledBack(s); err != nil {
		return err
	}
	complete := int(s.Ready) == chunks(x.Dim+MACWords)
	if complete && (!x.Round.public() || x.Round.Stage == stageHandOver) {
		return nil // a total that is paid for comes before any news
	}
	if err := x.departed(s); err != nil {
		return err
	}
	if x.Round.Stage == stageHandOver {
		return nil
	}
	for _, other := range s.standings {
		if other.Totals > x.Standing.Totals && other.Without == x.Standing.Without {
			return &AheadError{int(other.Site)}
		}
	}
	if x.asksOnly {
		return nil
	}
	for _, n := range s.notices {
		if n.At == x.Round.Position {
			return &EndedError{x.roster.Names[n.Site]}
		}
	}
	if x.Masked == nil && s.Missing.has(x.self) {
		return ErrLost
	}
	return nil
}

// authentic returns s with only those notices and standings that a remaining site has signed.
func (x *exchange) authentic(s status) status {
	keys := x.roster.signingKeys()
	s.notices = slices.DeleteFunc(s.notices, func(n notice) bool {
		return x.Standing.Without.has(int(n.Site)) || !n.valid(x.session, keys)
	})
	s.standings = slices.DeleteFunc(s.standings, func(other signedStanding) bool {
		return x.Standing.Without.has(int(other.Site)) || !other.valid(x.session, keys)
	})
	return s
}

// rolledBack returns the furthest of the standings that this site's ledger does not explain, or nil.
func (x *exchange) rolledBack(s status) error {
	var proofs []signedStanding
	for _, other := range s.standings {
		own := int(other.Site) == x.self
		if own && other.compare(x.Standing) > 0 ||
			!own && !other.Without.has(x.self) && x.Standing.lacksShareOf(other.Standing) {
			proofs = append(proofs, other)
		}
	}
	if proofs == nil {
		return nil
	}
	furthest := slices.MaxFunc(proofs, func(a, b signedStanding) int { return a.compare(b.Standing) })
	return &RolledBackError{x.roster.Names[furthest.Site], furthest.Standing}
}

// departed returns a DepartedError for all sites that will never send to this roster again, or nil.
func (x *exchange) departed(s status) error {
	var causes []string
	var gone Set
	for _, n := range s.notices {
		switch site := int(n.Site); {
		case n.At != everywhere:
		case site == x.self:
			causes = append(causes, "this site has withdrawn")
			gone |= everybody(len(x.roster.Names)) &^ x.Standing.Without
		default:
			causes = append(causes, x.list(only(site))+" has withdrawn")
			gone |= only(site)
		}
	}
	for _, other := range s.standings {
		site := int(other.Site)
		further := other.Without &^ x.Standing.Without
		switch {
		case further == 0 || site == x.self:
		case further.has(x.self):
			causes = append(causes, x.list(only(site))+" has gone on without this site")
			gone |= only(site)
		default:
			causes = append(causes, x.list(only(site))+" goes on without "+x.list(further))
			gone |= further
		}
	}
	if causes == nil {
		return nil
	}
	return &DepartedError{causes, gone &^ only(x.self), x.others(gone)}
}

// unheard returns the remaining sites that have not signed a standing with this site's roster.
func (x *exchange) unheard(s status) Set {
	sites := everybody(len(x.roster.Names)) &^ x.Standing.Without &^ only(x.self)
	for _, other := range s.standings {
		if other.Without == x.Standing.Without {
			sites &^= only(int(other.Site))
		}
	}
	return sites
}

// awaited says for which sites the round waits and how to do without them, or "" for none.
func (x *exchange) awaited(missing, behind Set) string {
	names := x.others(missing)
	if names == nil {
		return ""
	}
	text := x.list(missing)
	if lost := x.list(missing & behind); lost != "" {
		text += ". The state folder of " + lost + " was rolled back"
	}
	return text + ". To go on without a site that is gone for good, stop the run, give " + continueCommand(names) +
		" and start it again"
}

// others returns the names in a set but for this site's.
func (x *exchange) others(set Set) (names []string) {
	for i, name := range x.roster.Names {
		if set.has(i) && i != x.self {
			names = append(names, name)
		}
	}
	return names
}

// list names the other sites of a set in a sentence.
func (x *exchange) list(set Set) string {
	switch names := x.others(set); len(names) {
	case 0:
		return ""
	case 1:
		return "site " + names[0]
	default:
		return "sites " + strings.Join(names, ", ")
	}
}
