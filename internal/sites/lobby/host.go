package lobby

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/sites"
)

// A request is what a guest says on every tick.
type request struct {
	Run      string    // of the terms that it has read; "" before
	Proposal *Proposal `json:",omitempty"`
	Verdict  verdict   `json:",omitempty"`
}

// A verdict is a guest's on the offer. It has no reason, since errors stay at their site.
type verdict string

const written, declined verdict = "written", "declined"

// An answer is the host's.
type answer struct {
	Terms   *Terms   `json:",omitempty"`
	Joined  []string `json:",omitempty"`
	Offer   *Offer   `json:",omitempty"`
	Refusal string   `json:",omitempty"` // made of proposals alone
	Noted   bool     `json:",omitempty"` // the verdict
}

// goneAfter so many silent ticks, a guest's place is free again.
const goneAfter = 10

// A Host collects the guests' proposals, and then gives them its offer.
type Host struct {
	Invitation Invitation
	Terms      Terms
	Transport  sites.Transport
	Note       func(string) // is told whom the host waits for, whenever that changes

	guests map[string]*seat // by name
	offer  *Offer
	failed bool
	told   string
}

type seat struct {
	Proposal
	silent  int
	verdict verdict
}

// Collect returns the proposals of all sites, the host's first.
func (h *Host) Collect(ctx context.Context) ([]Proposal, error) {
	h.guests = map[string]*seat{}
	err := h.Transport.Drive(ctx, h.Invitation.subject("host", "*"), (*hosting)(h))
	return h.proposals(), err
}

// Offer returns once every guest has written its config, or has declined.
func (h *Host) Offer(ctx context.Context, o *Offer) error {
	h.offer = o
	if err := h.Transport.Drive(ctx, h.Invitation.subject("host", "*"), (*hosting)(h)); err != nil {
		return err
	}
	if names := h.with(declined); names != nil {
		return fmt.Errorf("%s could not take the offer, and its terminal says why: mend that, and propose again at all sites, with --force", strings.Join(names, ", "))
	}
	return nil
}

// Fail tells the guests that no offer will come, but not why.
func (h *Host) Fail(ctx context.Context) {
	h.failed = true
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	_ = h.Transport.Drive(ctx, h.Invitation.subject("host", "*"), (*hosting)(h)) // a guest that misses it says whom it waits for
}

func (h *Host) proposals() []Proposal {
	all := []Proposal{h.Terms.Host}
	for _, name := range slices.Sorted(maps.Keys(h.guests)) {
		all = append(all, h.guests[name].Proposal)
	}
	return all
}

func (h *Host) with(v verdict) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(h.guests)) {
		if h.guests[name].verdict == v {
			names = append(names, name)
		}
	}
	return names
}

// hosting is a Host as a sites.Machine.
type hosting Host

func (m *hosting) Done() bool {
	if m.offer == nil && !m.failed {
		return len(m.guests)+1 == m.Terms.Sites
	}
	return (*Host)(m).with("") == nil
}

func (m *hosting) Tick(problem error) []sites.Message {
	for name, g := range m.guests {
		if g.silent++; g.silent > goneAfter && m.offer == nil {
			delete(m.guests, name)
		}
	}
	open := (*Host)(m).with("")
	switch {
	case m.failed:
	case problem != nil:
		tell(m.Note, &m.told, "waiting for the relay: "+problem.Error())
	case m.offer == nil:
		tell(m.Note, &m.told, gathering(m.Terms, open))
	case slices.ContainsFunc(open, func(name string) bool { return m.guests[name].silent > goneAfter }):
		tell(m.Note, &m.told, "waiting for "+strings.Join(open, ", ")+" to take the offer")
	}
	return nil
}

func gathering(t Terms, guests []string) string {
	return fmt.Sprintf("waiting for the proposals: %d of %d sites are here (%s)", 1+len(guests), t.Sites, strings.Join(append([]string{t.Host.Name}, guests...), ", "))
}

func tell(note func(string), told *string, text string) {
	if text != *told {
		*told = text
		note(text)
	}
}

func (m *hosting) Receive(in sites.Message) []sites.Message {
	var q request
	ok, err := m.Invitation.open(in, &q)
	var a answer
	switch {
	case err != nil:
		a.Refusal = err.Error()
	case !ok:
		return nil
	case q.Run != m.Terms.Run || q.Proposal == nil:
		a.Terms = &m.Terms
	default:
		a = m.seat(*q.Proposal, q.Verdict)
	}
	guest := in.Subject[strings.LastIndexByte(in.Subject, '.')+1:]
	return []sites.Message{m.Invitation.seal(m.Invitation.subject("guest", guest), a)}
}

func (m *hosting) seat(p Proposal, v verdict) answer {
	h := (*Host)(m)
	g := m.guests[p.Name]
	switch {
	case m.failed:
		delete(m.guests, p.Name)
		return answer{Refusal: "it could not make a run of the proposals, and its terminal says why"}
	case g != nil && g.Key == p.Key:
	case m.offer != nil || g == nil && m.Done():
		return answer{Refusal: fmt.Sprintf("the run has its %d sites already", m.Terms.Sites)}
	case p.Name == m.Terms.Host.Name || g != nil && g.silent < 3: // else it is the same site, which has begun again
		return answer{Refusal: fmt.Sprintf("another site is called %q: choose another --site", p.Name)}
	default:
		delete(m.guests, p.Name)
		if _, err := Merge(m.Terms, append(h.proposals(), p)); err != nil {
			m.Note("refused a proposal: " + err.Error())
			return answer{Refusal: err.Error()}
		}
		g = &seat{Proposal: p}
		m.guests[p.Name] = g
	}
	if g.silent = 0; m.offer != nil && v != "" {
		g.verdict = v
		return answer{Noted: true}
	}
	return answer{Joined: slices.Sorted(maps.Keys(m.guests)), Offer: m.offer}
}
