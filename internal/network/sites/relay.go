package sites

import (
	"crypto/ed25519"
	"slices"
	"strconv"
	"strings"
)

// Limits of a Relay.
const (
	// relayWords bounds all running totals: 256 MiB.
	relayWords  = 64 << 20
	maxSessions = 256
	// maxTallies of a session, for each roster into which its sites can split. Those of one are at most a step apart.
	maxTallies = 3
	// maxShortPhases bounds the notices that a session keeps, on average over its sites.
	maxShortPhases = 8
	// idleTicks without a message let a session make way for others.
	idleTicks = 60
)

// A Relay is the Machine that adds the sites' vectors up. It keeps nothing that they cannot send
// again, so it needs no disk. The zero value is ready.
type Relay struct {
	sessions map[string]*session
	ticks    int
}

// A session is one run.
type session struct {
	id      string
	keys    [][32]byte
	waits   []*Round          // by site: the latest at which it has waited; nil if none is known
	latest  []*signedStanding // by site, as they came; nil if none has
	highest []*signedStanding // likewise
	notices []notice
	tallies []*tally
	heard   int // the tick of its last message
}

// A tally is the running total of a round.
type tally struct {
	round   Round
	total   []int32
	senders Set
	have    []int // by site: the chunks that were added, which come in order
}

// Tick implements Machine.
func (r *Relay) Tick(error) []Message {
	r.ticks++
	return nil
}

// Done implements Machine.
func (r *Relay) Done() bool { return false }

// Receive implements Machine.
func (r *Relay) Receive(m Message) []Message {
	id, number, _ := strings.Cut(strings.TrimPrefix(m.Subject, upPrefix), ".")
	site, err := strconv.Atoi(number)
	if err != nil || site < 0 || site >= maxSites {
		return nil
	}
	refuse := func(why refusal, seq uint64) []Message {
		return []Message{{down(id, site), status{statusHeader: statusHeader{Seq: seq, Refusal: why}}.encode()}}
	}
	cut := max(0, len(m.Data)-ed25519.SignatureSize)
	body, signature := m.Data[:cut], m.Data[cut:]
	message, err := decode(body)
	if err != nil {
		return refuse(malformed, 0) // of which another version reads the first byte
	}
	p, polled := message.(poll)
	s := r.sessions[id]
	switch {
	case s == nil && !polled:
		return nil
	case s == nil && sessionID(p.Run, p.keys) != id:
		return refuse(unknownSession, p.Seq)
	case s == nil:
		s = newSession(id, p.keys)
	}
	if !verify(id, s.keys, site, body, signature) {
		return nil
	}
	if !r.admit(s) {
		return refuse(full, p.Seq)
	}
	if polled {
		return s.answer(site, p)
	}
	c, ok := message.(chunk)
	if !ok {
		return refuse(malformed, 0)
	}
	if c.Round.Stage != stageHandOver { // whose sender is beyond it
		s.advance(site, c.Round)
	}
	if s.tally(c.Round) == nil && c.Index == 0 && !s.passed(c.Round) && !r.begin(s, c.chunkHeader) {
		return refuse(full, 0)
	}
	return s.add(site, c)
}

func newSession(id string, keys [][32]byte) *session {
	k := len(keys)
	return &session{
		id: id, keys: keys, waits: make([]*Round, k), latest: make([]*signedStanding, k), highest: make([]*signedStanding, k),
	}
}

// admit counts a session as active, if there is room for it.
func (r *Relay) admit(s *session) bool {
	if s.heard = r.ticks; r.sessions[s.id] != nil {
		return true
	}
	if len(r.sessions) >= maxSessions && !r.evict() {
		return false
	}
	if r.sessions == nil {
		r.sessions = map[string]*session{}
	}
	r.sessions[s.id] = s
	return true
}

// begin makes the tally of a round, if there is room for it.
func (r *Relay) begin(s *session, c chunkHeader) bool {
	if len(s.tallies) >= maxTallies*max(1, len(s.keys)/2) {
		s.tallies = slices.Delete(s.tallies, 0, 1)
	}
	for r.words()+int(c.Size) > relayWords {
		if !r.evict() {
			return false
		}
	}
	s.tallies = append(s.tallies, &tally{c.Round, make([]int32, c.Size), c.Round.senders(len(s.keys)), make([]int, len(s.keys))})
	return true
}

func (r *Relay) words() (n int) {
	for _, s := range r.sessions {
		for _, t := range s.tallies {
			n += len(t.total)
		}
	}
	return n
}

// evict forgets the session that has been idle for longest, if any is.
func (r *Relay) evict() bool {
	var oldest *session
	for _, s := range r.sessions {
		if r.ticks-s.heard >= idleTicks && (oldest == nil || s.heard < oldest.heard) {
			oldest = s
		}
	}
	if oldest != nil {
		delete(r.sessions, oldest.id)
	}
	return oldest != nil
}

// advance notes where a site waits. A replayed message does not set it back.
func (s *session) advance(site int, r Round) {
	if before := s.waits[site]; before == nil || r.compare(*before) >= 0 {
		s.waits[site] = &r
	}
	s.tallies = slices.DeleteFunc(s.tallies, func(t *tally) bool { return s.passed(t.round) })
}

// passed reports that all sites of a round's roster are beyond it.
func (s *session) passed(r Round) bool {
	for site, at := range s.waits {
		if !r.Without.has(site) && (at == nil || at.compare(r) <= 0) {
			return false
		}
	}
	return true
}

func (s *session) tally(r Round) *tally {
	if i := slices.IndexFunc(s.tallies, func(t *tally) bool { return t.round == r }); i >= 0 {
		return s.tallies[i]
	}
	return nil
}

// add returns the chunk of the total that c completes, for each site that waits for it.
func (s *session) add(site int, c chunk) (out []Message) {
	t, index := s.tally(c.Round), int(c.Index)
	if t == nil || !t.senders.has(site) || len(t.total) != int(c.Size) || t.have[site] != index {
		return nil
	}
	sum := chunkOf(t.round, t.total, index)
	for i, w := range c.words {
		sum.words[i] += w
	}
	if t.have[site]++; t.ready() <= index {
		return nil
	}
	data := sum.encode()
	for to, r := range s.waits {
		if r != nil && *r == t.round {
			out = append(out, Message{down(s.id, to), data})
		}
	}
	return out
}

// ready is how many chunks of the total are complete.
func (t *tally) ready() int {
	if t == nil || t.senders == 0 {
		return 0
	}
	least := chunks(len(t.total))
	for site, have := range t.have {
		if t.senders.has(site) {
			least = min(least, have)
		}
	}
	return least
}

// of returns how many chunks a site has added, and whether these are all.
func (t *tally) of(site int) (have int, whole bool) {
	if t == nil {
		return 0, false
	}
	return t.have[site], t.have[site] == chunks(len(t.total))
}
