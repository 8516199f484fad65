package lobby

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/network/sites"
)

// A request is what a guest says on every tick.
type request struct {
	Run      string    // of the terms that it has read; "" before
	Proposal *Proposal `json:",omitempty"`
	Accepted string    `json:",omitempty"` // the code of an offer
	Verdict  verdict   `json:",omitempty"`
}

// A verdict is a guest's last word. It has no reason, since errors stay at their site.
type verdict string

const written, declined verdict = "written", "declined"

// An answer is the host's.
type answer struct {
	Terms   *Terms   `json:",omitempty"`
	Joined  []string `json:",omitempty"`
	Offer   *Offer   `json:",omitempty"`
	Final   bool     `json:",omitempty"` // all guests have accepted the offer
	Refusal string   `json:",omitempty"` // made of proposals alone
	Noted   bool     `json:",omitempty"` // the verdict
}

const (
	// goneAfter so many silent ticks, a guest's place is free again, unless it may be busy with an offer.
	goneAfter = 10
	// contest is for how many ticks a guest must be silent to lose its name to another, or speak to keep it.
	contest = 3
)

// A Host collects the guests' proposals and makes its offer, until all accept one. No guest writes a config before
// that, so one that leaves and returns with another proposal costs the others nothing.
type Host struct {
	Invitation Invitation
	Terms      Terms
	Transport  sites.Transport
	Note       func(string) // is told whom the host waits for, whenever that changes

	guests map[string]*seat // by name
	left   map[string]bool  // by key; their messages may still be on the way
	offer  *Offer           // nil once a guest has left
	stage  stage
	told   string
}

type stage int

const (
	collecting stage = iota
	offering
	concluding
	failing
)

type seat struct {
	Proposal
	silent   int            // ticks
	rivals   map[string]int // by key: how often this guest has spoken since the rival claimed its name
	accepted string
	verdict  verdict
}

// Collect returns the proposals of all sites, the host's first.
func (h *Host) Collect(ctx context.Context) ([]Proposal, error) {
	if h.guests == nil {
		h.guests = map[string]*seat{}
		h.left = map[string]bool{}
	}
	h.offer = nil
	err := h.drive(ctx, collecting)
	return h.proposals(), err
}

// Offer reports whether all guests accept. If one leaves instead, the host must collect again.
func (h *Host) Offer(ctx context.Context, o *Offer) (accepted bool, _ error) {
	h.offer = o
	err := h.drive(ctx, offering)
	return h.offer != nil, err
}

// Conclude tells the guests that the offer stands, and returns once each has written its config.
func (h *Host) Conclude(ctx context.Context) error {
	if err := h.drive(ctx, concluding); err != nil {
		return err
	}
	if names := h.names(func(g *seat) bool { return g.verdict == declined }); names != nil {
		return fmt.Errorf("%s could not write its config, and its terminal says why: mend that, and propose again at all "+
			"sites, with --force", strings.Join(names, ", "))
	}
	return nil
}

// Fail tells the guests that no offer will come, but not why.
func (h *Host) Fail(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	_ = h.drive(ctx, failing) // a guest that misses it says whom it waits for
}

func (h *Host) drive(ctx context.Context, s stage) error {
	h.stage = s
	return h.Transport.Drive(ctx, h.Invitation.subject("host", "*"), (*hosting)(h))
}

func (h *Host) proposals() []Proposal {
	all := []Proposal{h.Terms.Host}
	for _, name := range slices.Sorted(maps.Keys(h.guests)) {
		all = append(all, h.guests[name].Proposal)
	}
	return all
}

// names returns those of the guests that pass a test, in order.
func (h *Host) names(test func(*seat) bool) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(h.guests)) {
		if test(h.guests[name]) {
			names = append(names, name)
		}
	}
	return names
}

// awaited returns the guests that have not answered in this stage.
func (h *Host) awaited() []string {
	return h.names(func(g *seat) bool {
		if h.stage == offering && h.offer != nil {
			return g.accepted != h.offer.Code
		}
		return g.verdict == ""
	})
}

// dismiss frees a guest's place for good, and so voids the offer.
func (h *Host) dismiss(g *seat) {
	delete(h.guests, g.Name)
	h.left[g.Key] = true
	h.offer = nil
}

// hosting is a Host as a sites.Machine.
type hosting Host

func (m *hosting) full() bool { return len(m.guests)+1 == m.Terms.Sites }

func (m *hosting) Done() bool {
	if m.stage == collecting {
		return m.full()
	}
	return m.stage == offering && m.offer == nil || (*Host)(m).awaited() == nil
}

func (m *hosting) Tick(problem error) []sites.Message {
	for name, g := range m.guests {
		g.silent++
		if g.silent > goneAfter && m.offer == nil {
			delete(m.guests, name)
		}
	}
	awaited := (*Host)(m).awaited()
	switch {
	case m.stage == failing:
	case problem != nil:
		tell(m.Note, &m.told, "waiting for the relay: "+problem.Error())
	case m.stage == collecting:
		tell(m.Note, &m.told, gathering(m.Terms, awaited))
	case slices.ContainsFunc(awaited, func(name string) bool { return m.guests[name].silent > goneAfter }):
		tell(m.Note, &m.told, "waiting for "+strings.Join(awaited, ", ")+" to take the offer")
	}
	return nil
}

func gathering(t Terms, guests []string) string {
	return fmt.Sprintf("waiting for the proposals: %d of %d sites are here (%s)",
		1+len(guests), t.Sites, strings.Join(append([]string{t.Host.Name}, guests...), ", "))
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
		a = m.answer(q)
	}
	guest := in.Subject[strings.LastIndexByte(in.Subject, '.')+1:]
	return []sites.Message{m.Invitation.seal(m.Invitation.subject("guest", guest), a)}
}

func (m *hosting) answer(q request) answer {
	p := *q.Proposal
	g := m.guests[p.Name]
	seated := g != nil && g.Key == p.Key
	switch {
	case m.stage == failing:
		delete(m.guests, p.Name)
		return answer{Refusal: "it could not make a run of the proposals, and its terminal says why"}
	case q.Verdict != "":
		if seated && m.stage == concluding {
			g.verdict = q.Verdict
		} else if seated {
			m.Note(fmt.Sprintf("site %s has left, and its terminal says why; it may join again", p.Name))
			(*Host)(m).dismiss(g)
		}
		return answer{Noted: true}
	case m.left[p.Key]:
		return answer{Refusal: fmt.Sprintf("another process has taken the place of site %q", p.Name)}
	case !seated:
		return answer{Refusal: m.admit(p)}
	}
	g.silent = 0
	g.accepted = q.Accepted
	for key := range g.rivals {
		g.rivals[key]++
	}
	return answer{Joined: slices.Sorted(maps.Keys(m.guests)), Offer: m.offer, Final: m.stage == concluding}
}

// admit seats a new guest, lets it wait, or returns why it is refused.
func (m *hosting) admit(p Proposal) (refusal string) {
	h := (*Host)(m)
	switch g := m.guests[p.Name]; {
	case m.stage == concluding, g == nil && m.full():
		return fmt.Sprintf("the run has its %d sites already", m.Terms.Sites)
	case p.Name == m.Terms.Host.Name, g != nil && g.rivals[p.Key] >= contest:
		return fmt.Sprintf("another site is called %q: choose another --site", p.Name)
	case g != nil && g.silent < contest: // it may be the same site, which has begun again
		if _, known := g.rivals[p.Key]; !known {
			g.rivals[p.Key] = 0
		}
		return ""
	case g != nil:
		h.dismiss(g)
	}
	if _, err := Merge(m.Terms, h.proposals()); err != nil {
		clear(m.guests) // one that has gone had shown that their names differ; each asks again, and is judged anew
	}
	if _, err := Merge(m.Terms, append(h.proposals(), p)); err != nil {
		tell(m.Note, &m.told, "refused a proposal, which may come again: "+err.Error())
		return err.Error()
	}
	m.guests[p.Name] = &seat{Proposal: p, rivals: map[string]int{}}
	return ""
}
