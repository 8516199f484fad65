package lobby

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/sites"
	"github.com/dploda/dploda/internal/network/sites/sitestest"
)

func proposal(name string, classes ...string) Proposal {
	var secret [32]byte
	copy(secret[:], name)
	return Proposal{Name: name, Key: sites.PublicKeyOf(secret).String(), Units: 100, Classes: classes}
}

func TestAnInvitationSurvivesMailAndIsWholeOrRefused(t *testing.T) {
	i := NewInvitation("wss://relay.example:7500", "ali:sesame")
	token := i.Token()
	if got, err := ParseInvitation(" “" + strings.ReplaceAll(token[:40], "-", "\u2011") + "\u00ad\r\n  " + token[40:] + "”\n"); err != nil || got != i {
		t.Errorf("a token in two lines gives %v, %v", got, err)
	}
	for n := range len(token) {
		if _, err := ParseInvitation(token[:n]); err == nil {
			t.Errorf("the first %d of %d characters pass", n, len(token))
		}
	}
	if _, err := ParseInvitation(strings.Replace(token, "-1.", "-2.", 1)); err == nil || !strings.Contains(err.Error(), "another version") {
		t.Errorf("a later version's token gives %v", err)
	}
}

func FuzzInvitation(f *testing.F) {
	f.Add(Invitation{Relay: "ws://r:1"}.Token())
	f.Fuzz(func(t *testing.T, token string) {
		if i, err := ParseInvitation(token); err == nil && i.Token() != Retype(token) {
			t.Errorf("%q is read as %q", token, i.Token())
		}
	})
}

func TestASiteTakesOnlyAnOfferWithItsOwnProposal(t *testing.T) {
	host, own := proposal("north", "a"), proposal("south", "a")
	forged := own
	forged.Key = proposal("relay").Key
	terms, p := Terms{Sites: 2, Host: host}, Party{Proposal: own}
	if m, err := p.Merge(terms, []Proposal{host, own}); err != nil || m.Sites.Index() != 1 {
		t.Fatalf("got %+v, %v", m, err)
	}
	for _, all := range [][]Proposal{{host, forged}, {own, host}, {host, own, proposal("invented", "a")}} {
		if _, err := p.Merge(terms, all); err == nil {
			t.Errorf("the site takes %+v", all)
		}
	}
}

// A meeting is a host and its guests on one network.
type meeting struct {
	ctx        context.Context
	network    *sitestest.Network
	invitation Invitation
}

func newMeeting(t *testing.T) meeting {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return meeting{ctx, new(sitestest.Network), NewInvitation("ws://r:1", "")}
}

// host returns the proposals that all have accepted.
func (m meeting) host(t Terms) ([]Proposal, error) {
	h := &Host{Invitation: m.invitation, Terms: t, Transport: m.network, Note: func(string) {}}
	for {
		all, err := h.Collect(m.ctx)
		if err != nil {
			return nil, err
		}
		accepted, err := h.Offer(m.ctx, &Offer{Proposals: all, Settings: new(config.RunSpec), Code: fmt.Sprint(all)})
		if err != nil {
			return nil, err
		}
		if accepted {
			return all, h.Conclude(m.ctx)
		}
	}
}

// join returns the proposals of the offer that stands. judge is asked about each offer.
func (m meeting) join(p Proposal, judge func() error) (all []Proposal, _ error) {
	g := &Guest{Invitation: m.invitation, Transport: m.network, Note: func(string) {}}
	if _, err := g.Terms(m.ctx); err != nil {
		return nil, err
	}
	err := g.Propose(m.ctx, p, func(o *Offer) error {
		all = o.Proposals
		return judge()
	})
	if err == nil {
		g.Answer(m.ctx, true)
	}
	return all, err
}

func content() error { return nil }

// again is a site's proposal from a new process, which has another key.
func again(name string, attempt int, classes ...string) Proposal {
	p := proposal(name, classes...)
	p.Key = proposal(fmt.Sprint(name, attempt)).Key
	return p
}

// South is refused, declines an offer, and is killed, while north and east each give one command. The relay loses every
// third message, repeats the others, and looks for names in all.
func TestASiteCorrectsItsProposalWhileTheOthersWait(t *testing.T) {
	m, seen := newMeeting(t), 0
	m.network.Alter = func(in sites.Message) []sites.Message {
		if bytes.Contains(append([]byte(in.Subject), in.Data...), []byte("carcinoma")) {
			t.Error("the relay reads a class")
		}
		if seen++; seen%3 == 0 {
			return nil
		}
		return []sites.Message{in, in}
	}
	want := []Proposal{proposal("north", "carcinoma"), proposal("east", "carcinoma"), proposal("south", "carcinoma")}
	var all sync.WaitGroup
	defer all.Wait()
	expect := func(who string, got []Proposal, err error) {
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s ends with %+v, %v", who, got, err)
		}
	}
	all.Go(func() {
		got, err := m.host(Terms{Run: "1", Sites: 3, Host: want[0]})
		expect("north", got, err)
	})
	all.Go(func() {
		got, err := m.join(want[1], content)
		expect("east", got, err)
	})
	for _, c := range []struct {
		p     Proposal
		judge func() error
		want  string
	}{
		{again("north", 1, "carcinoma"), content, "another site is called"},
		{again("south", 2, "Karzinom"), content, "--map"},
		{again("south", 3, "carcinoma", "x"), func() error { return errors.New("no base") }, "no base"},
	} {
		if _, err := m.join(c.p, c.judge); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}
	life, kill := context.WithCancel(m.ctx)
	defer kill()
	g := &Guest{Invitation: m.invitation, Transport: mute{m.network}, Note: func(string) {}}
	_, _ = g.Terms(life)
	err := g.Propose(life, again("south", 4, "carcinoma", "y"), func(*Offer) error { kill(); return nil })
	if !errors.Is(err, context.Canceled) {
		t.Errorf("the killed guest ends with %v", err)
	}
	got, err := m.join(want[2], content)
	expect("south", got, err)
}

// mute sends nothing once its context has ended, as a process that is killed.
type mute struct{ sites.Transport }

func (m mute) Drive(ctx context.Context, subject string, machine sites.Machine) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return m.Transport.Drive(ctx, subject, machine)
}

// The machine is driven by hand, since the order of its messages matters.
func TestAGuestThatSpeaksKeepsItsName(t *testing.T) {
	h := &hosting{Terms: Terms{Sites: 3, Host: proposal("north", "a")}, Note: func(string) {}}
	h.guests = map[string]*seat{}
	first, second := proposal("south", "a"), again("south", 2, "a")
	refusal := ""
	for range contest + 1 {
		h.Tick(nil)
		h.answer(request{Proposal: &first})
		refusal = h.answer(request{Proposal: &second}).Refusal
	}
	if !strings.Contains(refusal, "another site is called") || h.guests["south"].Key != first.Key {
		t.Errorf("the second hears %q", refusal)
	}
}

func TestGuestsHearThatTheHostHasFailed(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	network, invitation := new(sitestest.Network), NewInvitation("ws://r:1", "")
	var host sync.WaitGroup
	defer host.Wait()
	host.Go(func() {
		h := &Host{Invitation: invitation, Terms: Terms{Run: "1", Sites: 2, Host: proposal("north", "a")}, Transport: network, Note: func(string) {}}
		if _, err := h.Collect(ctx); err == nil {
			h.Fail(ctx)
		}
	})
	g := &Guest{Invitation: invitation, Transport: network, Note: func(string) {}}
	_, err := g.Terms(ctx)
	if err == nil {
		err = g.Propose(ctx, proposal("south", "a"), func(*Offer) error { return nil })
	}
	if err == nil || !strings.Contains(err.Error(), "could not make a run") {
		t.Errorf("got %v", err)
	}
}
