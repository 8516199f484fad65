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
	// maxTallies of a session. Sites are at most one round apart.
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
	waits   []*Round   // by site: the latest at which it has waited; nil if none is known
	sent    []Position // by site: the latest step of which it has sent a chunk
	notices []notice
	tallies []*tally
	heard   int // the tick of its last message
}

// A tally is the running total of a round.
type tally struct {
	round Round
	total []int32
	have  []int // by site: the chunks that were added, which come in order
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
		s = &session{id: id, keys: p.keys, waits: make([]*Round, len(p.keys)), sent: make([]Position, len(p.keys))}
	}
	if site >= len(s.keys) || !ed25519.Verify(s.keys[site][:], signed(id, site, body), signature) {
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
	if s.advance(site, c.Round); c.Round.Step > 0 && c.Round.Compare(s.sent[site]) > 0 {
		s.sent[site] = c.Round.Position
	}
	if s.tally(c.Round) == nil && c.Index == 0 && !s.passed(c.Round.Position) && !r.begin(s, c.chunkHeader) {
		return refuse(full, 0)
	}
	return s.add(site, c)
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
	if len(s.tallies) == maxTallies {
		s.tallies = slices.Delete(s.tallies, 0, 1)
	}
	for r.words()+int(c.Size) > relayWords {
		if !r.evict() {
			return false
		}
	}
	s.tallies = append(s.tallies, &tally{c.Round, make([]int32, c.Size), make([]int, len(s.keys))})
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
	if before := s.waits[site]; before == nil || r.Compare(before.Position) >= 0 {
		s.waits[site] = &r
	}
	s.tallies = slices.DeleteFunc(s.tallies, func(t *tally) bool { return s.passed(t.round.Position) })
}

// passed reports that all sites are beyond a position.
func (s *session) passed(p Position) bool {
	return !slices.ContainsFunc(s.waits, func(r *Round) bool { return r == nil || r.Compare(p) <= 0 })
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
	if t == nil || len(t.total) != int(c.Size) || t.have[site] != index {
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
		if *r == t.round {
			out = append(out, Message{down(s.id, to), data})
		}
	}
	return out
}

// ready is how many chunks of the total are complete.
func (t *tally) ready() int {
	if t == nil {
		return 0
	}
	return slices.Min(t.have)
}

// of returns how many chunks a site has added, and whether these are all.
func (t *tally) of(site int) (have int, whole bool) {
	if t == nil {
		return 0, false
	}
	return t.have[site], t.have[site] == chunks(len(t.total))
}

func (s *session) answer(site int, p poll) (out []Message) {
	for _, n := range p.notices {
		s.keep(site, n)
	}
	answer := status{statusHeader: statusHeader{Seq: p.Seq, Sent: s.lastSent(site)}}
	if p.Waiting {
		s.advance(site, p.Round)
		s.describe(&answer, site, p.Round)
	}
	for i := int(p.From); p.Fetch && i < min(int(answer.Ready), int(p.From)+window); i++ {
		out = append(out, Message{down(s.id, site), chunkOf(p.Round, s.tally(p.Round).total, i).encode()})
	}
	return append(out, Message{down(s.id, site), answer.encode()})
}

// keep holds one notice for each site and phase.
func (s *session) keep(site int, n notice) {
	known := slices.ContainsFunc(s.notices, func(o notice) bool { return o.Site == n.Site && o.At.Phase == n.At.Phase })
	if !known && len(s.notices) < maxSites*maxShortPhases && int(n.Site) == site && n.valid(s.id, s.keys) {
		s.notices = append(s.notices, n)
	}
}

// lastSent also counts the steps that other sites have taken, which they could not without this one.
func (s *session) lastSent(site int) Position {
	last := s.sent[site]
	for _, r := range s.waits {
		if r != nil && r.Step > 1 && r.Compare(last) > 0 {
			last = Position{r.Phase, r.Step - 1}
		}
	}
	return last
}

// describe fills in how a round stands.
func (s *session) describe(answer *status, site int, r Round) {
	t, need := s.tally(r), r
	answer.Ready = uint16(t.ready())
	for other, at := range s.waits {
		if _, whole := t.of(other); !whole {
			answer.Missing |= 1 << other
			if i := slices.IndexFunc(s.notices, func(n notice) bool { return int(n.Site) == other && n.ends(r.Position) }); i >= 0 {
				answer.notices = append(answer.notices, s.notices[i])
			}
		}
		if at == nil {
			continue
		}
		if at.Position == r.Position && at.State != r.State {
			answer.Differ |= 1 << other
		}
		if _, whole := s.tally(*at).of(site); !whole && at.Compare(need.Position) < 0 && !s.withdrawn(other) {
			need = *at
		}
	}
	have, _ := s.tally(need).of(site)
	answer.Need, answer.Have = need.Position, uint16(have)
}

func (s *session) withdrawn(site int) bool {
	return slices.ContainsFunc(s.notices, func(n notice) bool { return int(n.Site) == site && n.At == everywhere })
}
