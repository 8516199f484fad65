package sites

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

var testGroupKey = [32]byte{7}

func secretOf(site int) [32]byte { return [32]byte{1, byte(site)} }

func rosterOf(k int) Roster {
	r := Roster{Run: [16]byte{9}}
	for i := range k {
		r.Names, r.Keys = append(r.Names, fmt.Sprint("s", i)), append(r.Keys, PublicKeyOf(secretOf(i)))
	}
	return r
}

func memberOf(t testing.TB, r Roster, secret [32]byte) *Member {
	t.Helper()
	m, err := NewMember(r, secret, WrapGroupKey(secret, testGroupKey))
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// vectorOf wraps around when it is added up.
func vectorOf(site, step, dim int) []int32 {
	r, v := rand.New(rand.NewPCG(uint64(site), uint64(step))), make([]int32, dim)
	for i := range v {
		v[i] = int32(r.Uint32())
	}
	return v
}

func add(vectors ...[]int32) []int32 {
	sum := make([]int32, len(vectors[0]))
	for _, v := range vectors {
		for i := range sum {
			sum[i] += v[i]
		}
	}
	return sum
}

// A simulation takes sites through steps in one goroutine, on a network that a test disturbs.
type simulation struct {
	t          testing.TB
	dim, steps int
	sites      []*simulated
	relay      Machine
	queue      []Message
	alter      func(Message) []Message // on its way
	bytes      map[string]int          // by subject
}

type simulated struct {
	link    Link
	state   [32]byte
	without Set
	total   []int32   // the last
	step    int       // totals that it has
	x       *exchange // nil while it is away or computes
	away    bool
	told    []string
	err     error
}

func simulate(t testing.TB, k, dim, steps int) *simulation {
	s := &simulation{t: t, dim: dim, steps: steps, relay: new(Relay), bytes: map[string]int{}}
	roster := rosterOf(k)
	for i := range k {
		s.sites = append(s.sites, &simulated{link: Link{Member: memberOf(t, roster, secretOf(i))}})
	}
	return s
}

func (s *simulation) masked(site int, at Position) (Round, []int32) {
	r := Round{Position: at, Without: s.sites[site].without, State: s.sites[site].state}
	return r, s.sites[site].link.Mask(r, vectorOf(site, int(at.Step), s.dim))
}

// tick is one second: each site ticks, and then messages are delivered until none is left.
func (s *simulation) tick() {
	s.relay.Tick(nil)
	for i, site := range s.sites {
		if site.x != nil {
			s.queue = append(s.queue, site.x.Tick(nil)...)
		}
		s.begin(i)
	}
	for n := 0; len(s.queue) > 0; n++ {
		if n > 100_000 {
			s.t.Fatal("messages answer each other without end")
		}
		arriving := s.queue[:1]
		if s.queue = s.queue[1:]; s.alter != nil {
			arriving = s.alter(arriving[0])
		}
		for _, m := range arriving {
			s.deliver(m)
		}
	}
}

func (s *simulation) begin(i int) {
	site := s.sites[i]
	if site.x != nil || site.away || site.err != nil {
		return
	}
	// After its last step a site stays at a barrier, as a coordinator does.
	q := Request{
		Round:    Round{Position: Position{Phase: 1}, Without: site.without, State: site.state},
		Standing: Standing{At: Position{Step: uint32(site.step + 1)}, Without: site.without, Totals: uint32(site.step)},
		Waiting:  func(why string) { site.told = append(site.told, why) },
	}
	if q.Masked = site.link.Mask(q.Round, nil); site.step < s.steps {
		q.Round, q.Masked = s.masked(i, q.Standing.At)
		q.Dim = s.dim
		q.Standing.Sent = true
		q.Standing.SentWithout = site.without
	}
	q.Standing.TotalWithout = site.without
	q.Earlier = func(at Position) ([32]byte, []int32) {
		if at != (Position{Step: uint32(site.step)}) {
			return site.state, nil
		}
		return site.state, site.total
	}
	site.x = site.link.newExchange(q)
	s.queue = append(s.queue, site.x.Tick(nil)...)
}

func (s *simulation) deliver(m Message) {
	if s.bytes[m.Subject] += len(m.Data); strings.HasPrefix(m.Subject, upPrefix) {
		s.queue = append(s.queue, s.relay.Receive(m)...)
	}
	for i, site := range s.sites {
		if site.x == nil || site.x.Done() || m.Subject != site.link.down() {
			continue
		}
		s.queue = append(s.queue, site.x.Receive(m)...)
		if ahead, ok := errors.AsType[*AheadError](site.x.err); ok {
			site.x = site.link.newExchange(site.x.handOver(ahead.Site))
			s.queue = append(s.queue, site.x.Tick(nil)...)
		}
		if site.err = site.x.err; !site.x.Done() || site.err != nil || site.step == s.steps {
			continue
		}
		site.step++
		var all [][]int32
		for j := range s.sites {
			if !site.without.has(j) {
				all = append(all, vectorOf(j, site.step, s.dim))
			}
		}
		if !slices.Equal(site.x.sum, add(all...)) {
			s.t.Fatalf("site %d has taken a false total of step %d", i, site.step)
		}
		site.total = site.x.sum
		site.x = nil
		s.begin(i)
	}
}

func (s *simulation) run(ticks int) {
	for range ticks {
		s.tick()
	}
}

// reach runs until every site has so many totals.
func (s *simulation) reach(steps int) {
	s.t.Helper()
	for ticks := 0; slices.ContainsFunc(s.sites, func(site *simulated) bool { return site.step < steps }); ticks++ {
		if s.tick(); ticks > 4*s.steps+4 {
			for i, site := range s.sites {
				s.t.Logf("site %d: %d totals, %v, %q", i, site.step, site.err, site.told)
			}
			s.t.Fatal("the sites do not get on")
		}
	}
}

// stuck holds that no site has more than so many totals, and that site 0 says why.
func (s *simulation) stuck(steps int, why string) {
	s.t.Helper()
	s.run(patience + 3)
	for i, site := range s.sites {
		if site.step > steps || site.err != nil {
			s.t.Errorf("site %d has %d totals and the error %v", i, site.step, site.err)
		}
	}
	if told := s.sites[0].told; len(told) == 0 || !strings.Contains(told[len(told)-1], why) {
		s.t.Errorf("site 0 has said %q, want %q", told, why)
	}
}

// kill makes a site forget its round.
func (s *simulation) kill(i int) { s.sites[i].x = nil }

func isDown(m Message) bool { return strings.HasPrefix(m.Subject, downPrefix) }

// alterTotals changes the chunks that go down.
func (s *simulation) alterTotals(change func(to string, c *chunk)) {
	s.alter = func(m Message) []Message {
		decoded, _ := decode(m.Data)
		if c, ok := decoded.(chunk); ok && isDown(m) {
			change(m.Subject, &c)
			m.Data = c.encode()
		}
		return []Message{m}
	}
}
