package lobby

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/network/sites"
)

// A Guest reads the host's terms, proposes, and waits for the offer.
type Guest struct {
	Invitation Invitation
	Transport  sites.Transport
	Note       func(string) // is told what the guest waits for, whenever that changes

	id      string
	request request
	terms   *Terms
	last    answer
	wanted  func() bool
	silent  int
	told    string
	err     error
}

// Terms waits for the host.
func (g *Guest) Terms(ctx context.Context) (Terms, error) {
	g.id = rand.Text()
	if err := g.until(ctx, func() bool { return g.terms != nil }); err != nil {
		return Terms{}, err
	}
	g.request.Run = g.terms.Run
	return *g.terms, nil
}

// ErrNewTerms says that the host has begun again. A new Guest may read its terms.
var ErrNewTerms = errors.New("the host has begun again, perhaps with other terms")

// Propose returns once all sites have accepted one offer, which is the last that accept was given. Another comes
// whenever a site has changed its proposal. If accept fails, the guest leaves, and the others go on waiting.
func (g *Guest) Propose(ctx context.Context, p Proposal, accept func(*Offer) error) error {
	g.request.Proposal = &p
	news := func() bool { return g.last.Offer != nil && (g.last.Offer.Code != g.request.Accepted || g.last.Final) }
	for {
		if err := g.until(ctx, news); err != nil {
			return err
		}
		offer := g.last.Offer
		if offer.Settings == nil || offer.Code == "" {
			return errors.New("the host's offer has no settings")
		}
		if offer.Code == g.request.Accepted {
			return nil
		}
		if err := accept(offer); err != nil {
			g.Answer(ctx, false)
			return err
		}
		g.request.Accepted = offer.Code
	}
}

// answerTimeout bounds the wait for the host's last answer, which it may have sent before it left.
const answerTimeout = 10 * time.Second

// Answer tells the host whether the site has written its config.
func (g *Guest) Answer(ctx context.Context, taken bool) {
	if g.request.Verdict = declined; taken {
		g.request.Verdict = written
	}
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	_ = g.until(ctx, func() bool { return g.last.Noted }) // else the host says whom it waits for
}

func (g *Guest) until(ctx context.Context, wanted func() bool) error {
	g.wanted, g.silent = wanted, 0
	if err := g.Transport.Drive(ctx, g.Invitation.subject("guest", g.id), (*visiting)(g)); err != nil {
		return err
	}
	return g.err
}

// visiting is a Guest as a sites.Machine.
type visiting Guest

func (m *visiting) Done() bool { return m.err != nil || m.wanted() }

func (m *visiting) Tick(problem error) []sites.Message {
	switch m.silent++; {
	case m.request.Verdict != "":
	case problem != nil:
		tell(m.Note, &m.told, "waiting for the relay: "+problem.Error())
	case m.silent > 3 && m.terms == nil:
		tell(m.Note, &m.told, "waiting for the host: is 'dploda sites host' running, with this invitation?")
	case m.silent > 3:
		tell(m.Note, &m.told, "waiting for the host to choose the settings")
	case m.last.Joined != nil && len(m.last.Joined)+1 < m.terms.Sites:
		tell(m.Note, &m.told, gathering(*m.terms, m.last.Joined))
	}
	return []sites.Message{m.Invitation.seal(m.Invitation.subject("host", m.id), m.request)}
}

func (m *visiting) Receive(in sites.Message) []sites.Message {
	var a answer
	ok, err := m.Invitation.open(in, &a)
	switch {
	case !ok:
		m.err = err
	case a.Refusal != "":
		m.err = errors.New("the host refuses: " + terminal.Harmless(a.Refusal))
	case a.Terms != nil && m.terms == nil:
		m.terms = a.Terms
	case a.Terms != nil && a.Terms.Run != m.terms.Run:
		m.err = ErrNewTerms
	case m.request.Proposal != nil:
		m.last, m.silent = a, 0
	}
	return nil
}
