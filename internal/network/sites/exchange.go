package sites

import (
	"errors"
	"fmt"
)

// patience is how many ticks a round may take before the site says what it waits for.
const patience = 4

// An exchange is the Machine of one site in one round. It sends its vector at once and polls on
// every tick. Whatever a status shows to be lost is sent or fetched again from the first gap (go-back-N).
type exchange struct {
	*Member
	Request
	asksOnly bool // see Link.Meet
	standing signedStanding
	notices  []notice

	seq      uint64 // of the last poll
	fresh    uint64 // of the first poll after the last repair: earlier answers are out of date
	repaired repair // the last one since the last tick
	total    []int32

	ticks, silent int    // silent: since the last status
	trouble       string // that a message has shown, since the last tick
	missing, told string

	done bool
	sum  []int32
	err  error
}

// A repair is what a status calls for.
type repair struct {
	introduce bool
	send      bool
	round     Round
	from      int
	fetch     bool
	received  int
}

func (x *exchange) Done() bool { return x.done }

func (x *exchange) Tick(problem error) []Message {
	if x.ticks > 0 {
		x.tell(x.why(problem))
	}
	x.ticks, x.silent, x.repaired, x.trouble = x.ticks+1, x.silent+1, repair{}, ""
	if problem != nil { // the relay gets its time once the connection is back
		x.silent = 1
	}
	if x.ticks > 1 {
		return []Message{x.poll(repair{})}
	}
	return append(x.window(x.Round, x.Masked, 0), x.poll(repair{}))
}

func (x *exchange) why(problem error) string {
	switch {
	case problem != nil:
		return "waiting for the relay: " + problem.Error()
	case x.trouble != "":
		return "waiting: " + x.trouble
	case x.silent > patience:
		return "waiting for the relay, which does not answer: is 'dploda relay' running?"
	case x.ticks >= patience && x.missing != "":
		return "waiting for " + x.missing
	case x.silent > 1: // the answer is on its way
		return x.told
	}
	return ""
}

func (x *exchange) tell(why string) {
	if why != x.told {
		x.told = why
		x.Waiting(why)
	}
}

func (x *exchange) poll(r repair) Message {
	x.seq++
	p := poll{notices: x.notices, pollHeader: pollHeader{
		Seq: x.seq, Run: x.roster.Run, Standing: x.standing,
		Waiting: !x.asksOnly, Round: x.Round, Fetch: r.fetch, From: uint16(r.received),
	}}
	if r.introduce {
		p.keys = x.roster.signingKeys()
	}
	return x.message(p.encode())
}

func (x *exchange) window(r Round, masked []int32, from int) (out []Message) {
	for i := from; i < min(chunks(len(masked)), from+window); i++ {
		out = append(out, x.message(chunkOf(r, masked, i).encode()))
	}
	return out
}

func (x *exchange) Receive(m Message) []Message {
	message, err := decode(m.Data)
	switch message := message.(type) {
	case chunk:
		x.take(message)
	case status:
		return x.follow(message)
	default:
		x.trouble = "the relay has sent " + errMalformed.Error()
		if errors.Is(err, errVersion) {
			x.trouble = fmt.Sprintf("the relay speaks version %d of the protocol, and this dploda version %d: use the same dploda everywhere", m.Data[0], messageVersion)
		}
	}
	return nil
}

func (x *exchange) take(c chunk) {
	size := x.Dim + MACWords
	if x.asksOnly || c.Round != x.Round || int(c.Size) != size || int(c.Index)*chunkWords != len(x.total) {
		return
	}
	if x.total = append(x.total, c.words...); len(x.total) < size {
		return
	}
	sum, err := x.Unmask(x.Round, x.total)
	if x.sum, x.done, x.total = sum, err == nil, nil; err != nil {
		x.trouble = err.Error() + ", and was not used: restart or replace the relay"
	}
}

func (x *exchange) follow(s status) []Message {
	switch s.Refusal {
	case accepted, unknownSession:
	case full:
		x.trouble = "the relay has no room for this run beside its others"
		return nil
	default:
		x.trouble = "the relay has refused a message of this site as malformed or oversized"
		return nil
	}
	if s.Seq < x.fresh || s.Seq > x.seq {
		return nil
	}
	if x.silent = 0; s.Refusal == unknownSession {
		return x.mend(repair{introduce: true})
	}
	s = x.authentic(s)
	if x.asksOnly {
		s.Missing = x.unheard(s)
	}
	if x.err = x.verdict(s); x.err != nil || x.asksOnly && s.Missing == 0 {
		x.done = true
		return nil
	}
	x.missing = x.awaited(s.Missing, s.Behind)
	if x.asksOnly {
		return nil
	}
	if s.Differ != 0 {
		x.trouble = fmt.Sprintf("this site and %s have different settings, versions or models, so their sums cannot be "+
			"added: compare their codes and 'dploda version', and ask whether a state folder was rolled back", x.list(s.Differ))
	}
	r := repair{round: s.Need, from: int(s.Have), received: chunks(len(x.total))}
	r.send = s.Need != x.Round || s.Missing.has(x.self)
	r.fetch = r.received < int(s.Ready)
	if !r.send && !r.fetch {
		return nil
	}
	return x.mend(r)
}

// mend makes a repair, but the same one only once in a tick.
func (x *exchange) mend(r repair) (out []Message) {
	if r == x.repaired {
		return nil
	}
	x.repaired, x.fresh = r, x.seq+1
	if r.send {
		out = x.window(r.round, x.vectorOf(r.round), r.from)
	}
	return append(out, x.poll(r))
}

// vectorOf returns the site's masked vector of a round that the relay asks for, or nil. The relay names that round, so
// nothing is ever masked here for a round of shares: a known vector under its masks would give them away.
func (x *exchange) vectorOf(r Round) []int32 {
	if r == x.Round {
		return x.Masked
	}
	sender := r.senders(len(x.pairs)).has(x.self)
	if !r.public() || !sender || r.Without != x.Round.Without || r.compare(x.Round) >= 0 {
		return nil
	}
	switch state, total := x.Earlier(r.Position); {
	case state != r.State:
	case r.Stage == stageShares: // a barrier
		return x.Mask(r, nil)
	case r.Stage == stageTickets && r.Position == x.Round.Position:
		return x.Mask(r, x.ticketVector(x.Ticket))
	case r.Stage == stageHandOver && total != nil:
		return x.Mask(r, total)
	}
	return nil
}
