package lobby

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/attributes"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/sites"
	"github.com/dploda/dploda/internal/sites/sitestest"
)

func proposal(name string, classes ...string) Proposal {
	var secret [32]byte
	copy(secret[:], name)
	return Proposal{Name: name, Key: sites.PublicKeyOf(secret).String(), Units: 100, Classes: classes}
}

func TestAnInvitationSurvivesMailAndIsWholeOrRefused(t *testing.T) {
	i := NewInvitation("wss://relay.example:7500")
	token := i.Token()
	if got, err := ParseInvitation(" " + token[:40] + "\r\n  " + token[40:] + "\n"); err != nil || got != i {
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
		if i, err := ParseInvitation(token); err == nil && i.Token() != strings.Join(strings.Fields(token), "") {
			t.Errorf("%q is read as %q", token, i.Token())
		}
	})
}

// FuzzMerge gives the host what a guest with the invitation could send.
func FuzzMerge(f *testing.F) {
	host := proposal("north", "a")
	host.Attributes = attributes.Columns{{Name: "sex", Kind: attributes.Category, Values: []string{"f", "m"}}}
	guest := host
	guest.Name = "south"
	seed, _ := json.Marshal(guest)
	f.Add(seed)
	f.Fuzz(func(t *testing.T, text []byte) {
		var p Proposal
		if json.Unmarshal(text, &p) != nil {
			return
		}
		GuessNames(host, p)
		if s, err := Merge(Terms{Host: host}, []Proposal{host, p}); err == nil {
			if Differences(s, []Proposal{host, p}); s.Classes[0] != "a" || len(host.Attributes[0].Values) != 2 {
				t.Errorf("the guest has changed the host's names: %+v", s)
			}
		}
	})
}

func TestNamesAreGuessedOnlyWhereOneFits(t *testing.T) {
	for _, c := range []struct{ own, host, want string }{
		{"tumor,Stroma", "01_TUMOR,02_STROMA", "[{tumor 01_TUMOR} {Stroma 02_STROMA}]"},
		{"no tumor", "No_Tumor", "[{no tumor No_Tumor}]"},
		{"1_mild", "01_mild", "[{1_mild 01_mild}]"},
		{"1_grade", "2_grade", "[]"},
		{"grade", "1_grade,2_grade", "[]"},
		{"Cyst,cyst", "CYST", "[]"},
		{"her2+", "HER2-", "[]"},
		{"tumour", "tumor", "[]"},
	} {
		if got := fmt.Sprint(GuessNames(proposal("s", strings.Split(c.own, ",")...), proposal("n", strings.Split(c.host, ",")...))); got != c.want {
			t.Errorf("%s beside %s: got %s, want %s", c.own, c.host, got, c.want)
		}
	}
}

func TestMergeJoinsNamesAndRefusesWhatDoesNotFit(t *testing.T) {
	age := attributes.Column{Name: "age", Kind: attributes.Binned, Bins: []float64{40, 60}}
	organ := func(values ...string) attributes.Column {
		return attributes.Column{Name: "organ", Kind: attributes.Category, Values: values}
	}
	host := proposal("north", "a", "b")
	host.Kinds, host.Attributes = []string{"polyp"}, attributes.Columns{organ("lung"), age}
	guest := func(change func(*Proposal)) []Proposal {
		p := proposal("south", "c", "a")
		p.Kinds, p.Attributes = []string{"tool"}, attributes.Columns{organ("liver", "lung")}
		change(&p)
		return []Proposal{host, p}
	}
	both := guest(func(*Proposal) {})
	s, err := Merge(Terms{Host: host}, both)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := fmt.Sprint(s.Classes, s.Kinds, s.Attributes[0].Values, s.Attributes[1].Name), "[a b c] [polyp tool] [lung liver]age"; got != want {
		t.Errorf("merged: %s, want %s", got, want)
	}
	notes := strings.Join(Differences(s, both), "\n")
	for _, want := range []string{`site north lacks ["c" "tool" "liver"]`, `site south lacks ["b" "polyp" "age"]`, `only site south has the class "c"`} {
		if !strings.Contains(notes, want) {
			t.Errorf("the notes lack %s:\n%s", want, notes)
		}
	}
	for want, change := range map[string]func(*Proposal){
		"same unit of privacy":          func(p *Proposal) { p.Grouped = true },
		"has boxes, and the host masks": func(p *Proposal) { p.Boxes = true },
		"both have several labels":      func(p *Proposal) { p.Attributes = nil },
		"both have classes":             func(p *Proposal) { p.Classless = true },
		"give the same --bins":          func(p *Proposal) { p.Attributes[0], p.Attributes[0].Bins = age, []float64{50} },
		"declare it alike":              func(p *Proposal) { p.Attributes[0].Name = "age" },
		"malformed":                     func(p *Proposal) { p.Key = "00" },
		"control character":             func(p *Proposal) { p.Kinds[0] = "a\r  approved:" },
		"names of classes":              func(p *Proposal) { p.Kinds = make([]string, maxNames) },
		"KiB of names":                  func(p *Proposal) { p.Classes[0] = strings.Repeat("x", maxProposals) },
	} {
		if _, err := Merge(Terms{Host: host}, guest(change)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestASiteTakesOnlyAnOfferWithItsOwnProposal(t *testing.T) {
	host, own := proposal("north", "a"), proposal("south", "a")
	forged := own
	forged.Key = proposal("relay").Key
	terms, p := Terms{Sites: 2, Host: host}, Party{Proposal: own}
	if s, err := p.Section(terms, []Proposal{host, own}); err != nil || s.Index() != 1 {
		t.Fatalf("got %+v, %v", s, err)
	}
	for _, all := range [][]Proposal{{host, forged}, {host, own, proposal("invented", "a")}} {
		if _, err := p.Section(terms, all); err == nil {
			t.Errorf("the site takes %+v", all)
		}
	}
}

// The relay loses every third message, repeats the others, and looks for names in all.
func TestSitesMeetThroughARelayThatLearnsNothing(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	seen := 0
	network := &sitestest.Network{Alter: func(m sites.Message) []sites.Message {
		if bytes.Contains(append([]byte(m.Subject), m.Data...), []byte("carcinoma")) {
			t.Error("the relay reads a class")
		}
		if seen++; seen%3 == 0 {
			return nil
		}
		return []sites.Message{m, m}
	}}
	invitation := NewInvitation("ws://r:1")
	join := func(p Proposal, taken bool) (*Offer, error) {
		g := &Guest{Invitation: invitation, Transport: network, Note: func(string) {}}
		if _, err := g.Terms(ctx); err != nil {
			return nil, err
		}
		offer, err := g.Propose(ctx, p)
		if err == nil {
			g.Answer(ctx, taken)
		}
		return offer, err
	}
	want := []Proposal{proposal("north", "carcinoma"), proposal("east", "carcinoma"), proposal("south", "cyst")}
	var guests sync.WaitGroup
	defer guests.Wait()
	guests.Go(func() {
		grouped := proposal("west", "cyst")
		grouped.Grouped = true
		for sentence, p := range map[string]Proposal{"same unit of privacy": grouped, "another site is called": proposal("north", "cyst")} {
			if _, err := join(p, true); err == nil || !strings.Contains(err.Error(), sentence) {
				t.Errorf("got %v, want %q", err, sentence)
			}
		}
		for _, p := range want[1:] {
			guests.Go(func() {
				if offer, err := join(p, p.Name == "east"); err != nil || !reflect.DeepEqual(offer.Proposals, want) {
					t.Errorf("%s gets %+v, %v", p.Name, offer, err)
				}
			})
		}
	})
	h := &Host{Invitation: invitation, Terms: Terms{Run: "1", Sites: 3, Host: want[0]}, Transport: network, Note: func(string) {}}
	got, err := h.Collect(ctx)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("the host collects %+v, %v", got, err)
	}
	if err := h.Offer(ctx, &Offer{Proposals: got, Settings: new(config.RunSpec)}); err == nil || !strings.HasPrefix(err.Error(), "south could not take the offer") {
		t.Errorf("the host hears %v", err)
	}
	cancel()
}

func TestGuestsHearThatTheHostHasFailed(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	network, invitation := new(sitestest.Network), NewInvitation("ws://r:1")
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
		_, err = g.Propose(ctx, proposal("south", "a"))
	}
	if err == nil || !strings.Contains(err.Error(), "could not make a run") {
		t.Errorf("got %v", err)
	}
}
