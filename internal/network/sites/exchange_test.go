package sites

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	_ "github.com/dploda/dploda/internal/testkit/testtier" // collects less
)

func TestSitesGetTheSumOfTheirVectors(t *testing.T) {
	for _, dim := range []int{1, chunkWords - MACWords, chunkWords, (window + 2) * chunkWords} {
		s := simulate(t, 3, dim, 2)
		if s.tick(); s.sites[0].step != 2 {
			t.Errorf("%d coordinates: %d totals without waiting for a tick", dim, s.sites[0].step)
		}
		if s.reach(2); s.sites[0].told != nil {
			t.Errorf("an undisturbed site says %q", s.sites[0].told)
		}
	}
}

// Messages are lost, doubled, replayed and reordered, sites and relay restart; once that ends, all go on.
func TestAnyFaultsCostTimeAlone(t *testing.T) {
	t.Parallel()
	for seed := range uint64(60) {
		r := rand.New(rand.NewPCG(seed, 1))
		s := simulate(t, 2+r.IntN(3), []int{3, 2 * chunkWords}[r.IntN(2)], 6)
		var past []Message
		s.alter = func(m Message) []Message {
			switch past = append(past, m); r.IntN(40) {
			case 0, 1, 2:
				return nil
			case 3:
				return []Message{m, m}
			case 4:
				return []Message{past[r.IntN(len(past))], m}
			case 5:
				s.queue = append(s.queue, m)
				return nil
			case 6:
				s.relay = new(Relay)
			case 7:
				s.kill(r.IntN(len(s.sites)))
			}
			return []Message{m}
		}
		s.run(r.IntN(12))
		s.alter = nil
		s.reach(6)
	}
}

func TestALatecomerGetsItsTotalThoughTheRelayHasRestarted(t *testing.T) {
	s := simulate(t, 3, 100, 2)
	s.alter = func(m Message) []Message {
		if decoded, _ := decode(m.Data); m.Subject == s.sites[2].link.down() {
			if _, total := decoded.(chunk); total {
				return nil
			}
		}
		return []Message{m}
	}
	if s.stuck(1, "waiting for site s2"); s.sites[0].step != 1 || s.sites[2].step != 0 {
		t.Fatalf("the sites have %d and %d totals", s.sites[0].step, s.sites[2].step)
	}
	s.relay, s.alter = new(Relay), nil
	s.reach(2)
}

func TestAllSeeWhomTheyWaitFor(t *testing.T) {
	s := simulate(t, 4, 10, 1)
	s.sites[1].away, s.sites[3].away = true, true
	s.stuck(0, "waiting for sites s1, s3")
	s.stuck(0, "'dploda sites continue CONFIG --without s1,s3'")
	s.sites[1].away = false
	s.stuck(0, "waiting for site s3")
	s.alter = func(Message) []Message { return nil }
	s.stuck(0, "the relay, which does not answer")
	if s.sites[0].x.Tick(errors.New("no route")); !strings.HasSuffix(s.sites[0].x.told, "waiting for the relay: no route") {
		t.Errorf("without a connection it says %q", s.sites[0].x.told)
	}
}

// The simulation fails if a site takes a false total.
func TestALyingRelayIsCaught(t *testing.T) {
	var first []int32
	for name, lie := range map[string]func(s *simulation, to string, c *chunk){
		"one bit":     func(_ *simulation, _ string, c *chunk) { c.words[3] ^= 1 },
		"the top bit": func(_ *simulation, _ string, c *chunk) { c.words[3] ^= -1 << 31 },
		"twice all":   func(_ *simulation, _ string, c *chunk) { c.words = add(c.words, c.words) },
		"zeros":       func(_ *simulation, _ string, c *chunk) { clear(c.words) },
		"reordered":   func(_ *simulation, _ string, c *chunk) { c.words[0], c.words[1] = c.words[1], c.words[0] },
		"replayed":    func(_ *simulation, _ string, c *chunk) { c.words = first },
		"a site left out": func(s *simulation, _ string, c *chunk) {
			_, a := s.masked(0, c.Round.Position)
			_, b := s.masked(1, c.Round.Position)
			c.words = add(a, b)
		},
		"an invented site": func(_ *simulation, _ string, c *chunk) { c.words = add(c.words, vectorOf(9, 9, len(c.words))) },
		"different totals": func(s *simulation, to string, c *chunk) {
			if to == s.sites[0].link.down() {
				c.words[0]++
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := simulate(t, 3, 50, 3)
			s.alterTotals(func(to string, c *chunk) {
				if c.Round.Step == 1 {
					first = slices.Clone(c.words)
				} else {
					lie(s, to, c)
				}
			})
			if s.stuck(2, "not the sum of all sites' vectors"); s.sites[0].step != 1 {
				t.Errorf("site 0 has %d totals", s.sites[0].step)
			}
			s.relay, s.alter = new(Relay), nil
			s.reach(3)
		})
	}
}

func TestARelayCannotInventAWithdrawalOrARollback(t *testing.T) {
	s := simulate(t, 3, 5, 1)
	s.sites[2].away = true
	forged := s.sites[1].link.notice(everywhere)
	forged.Site = 2
	s.alter = func(m Message) []Message {
		decoded, _ := decode(m.Data)
		if answer, ok := decoded.(status); ok {
			answer.notices = []notice{forged, {Site: 200, At: everywhere}, s.sites[2].link.notice(Position{0, 7})}
			ahead := s.sites[1].link.signStanding(Standing{Totals: 9, Without: only(1)})
			ahead.Site = 2
			answer.standings = []signedStanding{ahead, {Site: 200, Standing: Standing{Totals: 9}}, {Standing: Standing{Totals: 9}}}
			m.Data = answer.encode()
		}
		return []Message{m}
	}
	s.stuck(0, "waiting for site s2")
}

// Site 0 was told of another third site than the others.
func TestSitesWithDifferentRostersNeverMeet(t *testing.T) {
	s, other := simulate(t, 3, 5, 1), rosterOf(3)
	other.Keys[2] = PublicKeyOf(secretOf(99))
	s.sites[0].link.Member = memberOf(t, other, secretOf(0))
	s.stuck(0, "waiting for sites s1, s2")
}

func TestStrangersAddNothing(t *testing.T) {
	s := simulate(t, 2, 5, 2)
	s.alter = func(m Message) []Message {
		if isDown(m) {
			return []Message{m}
		}
		changed := slices.Clone(m.Data)
		changed[len(changed)-70] ^= 1
		other := s.sites[0].link.up()
		if m.Subject == other {
			other = s.sites[1].link.up()
		}
		return []Message{{m.Subject, changed}, {other, m.Data}, m}
	}
	s.reach(2)
}

func TestASiteInAnotherStateIsNamed(t *testing.T) {
	s := simulate(t, 3, 5, 1)
	s.sites[2].state[0] = 1
	s.stuck(0, "this site and site s2 have different settings, versions or models")
	s.sites[2].state[0] = 0
	s.kill(2)
	s.reach(1)
}

func TestUnlikeVersionsAndMalformedMessagesGetASentence(t *testing.T) {
	for want, alter := range map[string]func(m Message) []byte{
		"the relay speaks version 3": func(m Message) []byte { return append([]byte{messageVersion + 1}, m.Data[1:]...) },
		"has sent a malformed":       func(m Message) []byte { return append(m.Data, 0) },
	} {
		s := simulate(t, 2, 5, 1)
		s.alter = func(m Message) []Message {
			if isDown(m) {
				m.Data = alter(m)
			}
			return []Message{m}
		}
		s.sites[1].away = true
		s.stuck(0, want)
	}
	s := simulate(t, 2, 5, 1)
	s.alter = func(m Message) []Message {
		if !isDown(m) {
			m.Data = s.sites[0].link.message(chunk{chunkHeader{Size: MaxDim + MACWords + 1}, make([]int32, chunkWords)}.encode()).Data
		}
		return []Message{m}
	}
	s.stuck(0, "malformed or oversized")
}

func (s *simulation) withdraw(site int) {
	s.t.Helper()
	s.sites[site].away = true
	s.kill(site)
	w := &withdrawing{Withdrawal: s.sites[site].link.Withdrawal()}
	for _, answer := range s.relay.Receive(w.Tick(nil)[0]) {
		w.Receive(answer)
	}
	if !w.Done() {
		s.t.Fatal("the relay does not confirm the withdrawal")
	}
}

// Site 1 is gone without a word, site 2 has sent its vector before it withdraws, and site 3 has not.
func TestAWaitingSiteHearsOfEveryWithdrawal(t *testing.T) {
	s := simulate(t, 4, 5, 2)
	s.sites[1].away = true
	s.sites[3].away = true
	s.tick()
	s.withdraw(2)
	s.withdraw(3)
	s.run(2)
	err := fmt.Sprint(s.sites[0].err)
	if !strings.Contains(err, "site s2 has withdrawn; site s3 has withdrawn") || !strings.Contains(err, "--without s2,s3'") {
		t.Errorf("site 0 ends with %v", err)
	}
}

// Stored withdrawals must stay valid.
func TestAWithdrawalKeepsItsBytes(t *testing.T) {
	poll := memberOf(t, rosterOf(3), secretOf(0)).Withdrawal().Poll
	if got := fmt.Sprintf("%x", sha256.Sum256(poll)); got != "397e1a534177d72a4c0db4b9d3881375309cf3ab2a729d29bcd31e156f84c6a0" {
		t.Errorf("a withdrawal has the hash %s", got)
	}
}

func TestSitesGoOnOnceAllHaveLeftOutTheSame(t *testing.T) {
	s := simulate(t, 4, 5, 2)
	s.withdraw(0)
	s.sites[3].away = true
	s.sites[1].without = only(0) | only(3)
	s.sites[2].without = only(0)
	s.run(2)
	if err := fmt.Sprint(s.sites[2].err); !strings.Contains(err, "site s1 goes on without site s3") || s.sites[1].step != 0 {
		t.Fatalf("site 2 ends with %v, and site 1 has %d totals", err, s.sites[1].step)
	}
	s.sites[2].without |= only(3)
	s.sites[2].err = nil
	s.kill(2)
	s.sites[3].away = false
	s.run(3)
	if s.sites[1].step != 2 || s.sites[2].step != 2 {
		t.Errorf("the remaining sites have %d and %d totals", s.sites[1].step, s.sites[2].step)
	}
	if err := fmt.Sprint(s.sites[3].err); !strings.Contains(err, "site s1 has gone on without this site") {
		t.Errorf("the site that was left out ends with %v", err)
	}
}

// A known vector under the masks of a share would give these away.
func TestARelayGetsNoVectorForARoundOfShares(t *testing.T) {
	s := simulate(t, 2, 5, 3)
	s.reach(3)
	x, last := s.sites[0].x, Round{Position: Position{Step: 3}}
	if x.vectorOf(last) != nil {
		t.Error("a site masks something for an earlier round of shares")
	}
	if last.Stage = stageHandOver; x.vectorOf(last) == nil {
		t.Error("a site does not hand its last total over")
	}
}

func TestALostVectorIsMissedOnlyIfTheRelayLacksIt(t *testing.T) {
	for restarted, want := range map[bool]error{false: nil, true: ErrLost} {
		s := simulate(t, 2, 5, 1)
		s.sites[1].away = true
		s.run(2)
		s.sites[0].x.Masked, s.sites[1].away = nil, false
		if restarted {
			s.relay = new(Relay)
		}
		if s.run(3); s.sites[0].err != want || (s.sites[0].step == 1) == restarted {
			t.Errorf("relay restarted %v: %d totals, %v", restarted, s.sites[0].step, s.sites[0].err)
		}
	}
}

// Site 0 has sent its third share, which no other site has seen, and comes back with an earlier ledger.
func TestARolledBackSiteIsTold(t *testing.T) {
	type known struct {
		totals    uint32
		sent      bool
		restarted bool
	}
	for ledger, rolledBack := range map[known]bool{
		{2, true, false}: false, {2, false, false}: true, {1, true, false}: true,
		{2, true, true}: false, {1, false, true}: true, {0, true, true}: true,
	} {
		s := simulate(t, 2, 5, 9)
		s.alter = func(m Message) []Message {
			if s.sites[1].step == 2 && m.Subject == s.sites[1].link.up() {
				return nil
			}
			return []Message{m}
		}
		s.run(2)
		s.alter = nil
		s.kill(0)
		s.sites[0].away = true
		if ledger.restarted {
			s.relay = new(Relay)
		}
		x := s.sites[0].link.newExchange(Request{
			Standing: Standing{Totals: ledger.totals, Sent: ledger.sent}, Waiting: func(string) {},
		})
		x.asksOnly = true
		ask := func() {
			for out := x.Tick(nil); len(out) > 0; out = out[1:] {
				for _, answer := range s.relay.Receive(out[0]) {
					out = append(out, x.Receive(answer)...)
				}
			}
		}
		if ask(); ledger.restarted && x.Done() {
			t.Errorf("%+v: it does not wait for the other site", ledger)
		}
		if ledger.restarted {
			s.run(patience + 2)
			ask()
		}
		if !x.Done() || errors.As(x.err, new(*RolledBackError)) != rolledBack {
			t.Errorf("%+v: done %v, with %v", ledger, x.Done(), x.err)
		}
		if told := fmt.Sprint(s.sites[1].told); ledger.restarted && strings.Contains(told, "s0 was rolled back") != rolledBack {
			t.Errorf("%+v: the other site says %s", ledger, told)
		}
	}
}

func TestTheRelayBoundsItsMemory(t *testing.T) {
	var r Relay
	begin := func(run byte, steps uint32) (refused bool) {
		roster := rosterOf(2)
		roster.Run[1] = run
		m := memberOf(t, roster, secretOf(0))
		r.Receive(m.message(poll{pollHeader{Run: roster.Run}, roster.signingKeys(), nil}.encode()))
		for step := range steps {
			refused = r.Receive(m.message(chunk{chunkHeader{Round{Position: Position{0, step}}, MaxDim, 0}, make([]int32, chunkWords)}.encode())) != nil
		}
		return refused
	}
	if begin(1, 6) || begin(2, 1) || !begin(3, 1) || r.words() > relayWords {
		t.Fatalf("it holds %d words, or refuses the wrong run", r.words())
	}
	for range idleTicks {
		r.Tick(nil)
	}
	if begin(3, 1) || r.words() > relayWords {
		t.Errorf("idle runs do not make way: %d words", r.words())
	}
}

func FuzzMachines(f *testing.F) {
	s := simulate(f, 2, 5, 1)
	s.alter = func(m Message) []Message {
		if !isDown(m) {
			f.Add(m.Data[:len(m.Data)-64])
		} else {
			f.Add(m.Data)
		}
		return []Message{m}
	}
	s.tick()
	f.Fuzz(func(t *testing.T, body []byte) {
		s := simulate(t, 2, 5, 1)
		s.sites[1].away = true
		s.tick()
		x := s.sites[0].x
		x.seq, x.fresh = 1<<64-1, 0
		x.Receive(Message{x.down(), body})
		s.relay.Receive(Message{x.up(), body})
		s.relay.Receive(s.sites[1].link.message(slices.Clone(body))) // as a site of the roster could
		s.relay.Receive(x.poll(repair{fetch: true}))
		if decoded, err := decode(body); err == nil && !slices.Equal(decoded.(interface{ encode() []byte }).encode(), body) && body[1] != kindPoll {
			t.Errorf("%x has two encodings", body)
		}
	})
}
