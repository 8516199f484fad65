package ledger

import (
	"reflect"
	"strings"
	"testing"

	"github.com/dploda/dploda/dp/plan"
)

func jointAdmit() Admit {
	m := plan.Mechanism{Phase: "p", Everyone: true, Dim: 1, Delta: 100, SigmaInt: 400, ClipNorm: 1, Steps: 2, Reserve: 2, Divisor: 10, Sites: 3, Trusted: 2}
	return Admit{
		Run: RunID{1}, Domain: PublicPrefix + "d", Unit: UnitImage, Budget: Budget{1e6, 1, 5}, Phases: []plan.Mechanism{m}, Costs: []uint64{1},
		Roster: &Roster{Sites: []string{"north", "south", "east"}, Self: 1, Agreement: Hash{7}},
	}
}

// Each script ends with the entry that is refused, if any is.
func TestOneShareIsSentOfEachStep(t *testing.T) {
	for script, want := range map[string]string{
		"plan charge send commit plan charge send commit complete": "",
		"plan charge plan charge send commit":                      "",
		"plan charge send complete":                                "",
		"complete":                                                 "",
		"plan charge send plan":                                    "sent again, not replaced",
		"plan charge send send":                                    "a second summand",
		"plan send":                                                "without the charge",
		"plan charge commit":                                       "has sent no summand",
		"plan charge send restore plan":                            "cannot go on with the others",

		"plan charge send bind commit": "",
		"plan charge bind":             "before its Send",
		"plan charge send bind bind":   "a second attempt",

		"plan charge send bind -north plan charge send bind commit": "",
		"plan charge send bind -north commit":                       "",
		"plan -north charge send commit":                            "",
		"plan charge send -both plan charge commit":                 "",
		"plan charge send restore -both plan charge commit":         "",
		"plan charge send restore -north plan":                      "cannot go on with the others",
		"plan charge -north send":                                   "a larger roster",
		"plan charge send -north bind":                              "a larger roster",
		"plan charge -both commit":                                  "has sent no summand",
		"-north plan charge send plan":                              "sent again, not replaced",
		"-both plan charge send":                                    "a phase of one site",
		"-north -north":                                             "only become smaller",
		"-north -east":                                              "only become smaller",
		"-self":                                                     "only other sites",
		"-stranger":                                                 "only other sites",
		"complete -north":                                           "no joint phase left",
	} {
		var m Machine
		var err error
		apply := func(e Entry) Answer {
			raw, encoding := Encode(e)
			if read, _ := Decode(raw); encoding != nil || !reflect.DeepEqual(read, e) || err != nil {
				t.Fatalf("%s: %+v is read back as %+v (%v), after %v", script, e, read, encoding, err)
			}
			a := m.Apply(raw)
			err = a.Err
			return a
		}
		admit := jointAdmit()
		apply(Register{Domain: admit.Domain, Budget: admit.Budget, Order: 20, Unit: UnitImage, Adjacency: AddRemove, Public: true})
		admit.Prev = m.Head()
		apply(admit)
		var id PlanID
		var charge ChargeID
		for i, word := range strings.Fields(script) {
			run, _ := m.Run(admit.Run)
			switch word {
			case "plan":
				id = apply(Plan{Run: admit.Run, Prev: m.Head(), Phase: "p", Step: uint64(run.Phases[0].Commits), Nonce: Nonce{byte(i)}, Arithmetic: "a"}).PlanID()
			case "charge":
				charge = ChargeID{byte(i)}
				apply(Charge{admit.Run, m.Head(), id, charge})
			case "send":
				apply(Send{admit.Run, m.Head(), id, charge, Hash{3}})
			case "bind":
				apply(Bind{admit.Run, m.Head(), id, Hash{4}})
			case "-north", "-self", "-east", "-both", "-stranger":
				sets := map[string]SiteSet{"-north": 1, "-self": 2, "-east": 4, "-both": 5, "-stranger": 8}
				apply(Exclude{admit.Run, m.Head(), sets[word]})
			case "commit":
				apply(Commit{Run: admit.Run, Prev: m.Head(), Plan: id, Charge: charge})
			case "complete":
				apply(Complete{admit.Run, m.Head(), "p"})
			case "restore":
				apply(Restore{admit.Run, m.Head(), "p", 0, Incarnation{1}, "lost"})
			}
		}
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", script, err, want)
		}
	}
}

func TestARunsRosterFitsItsPhases(t *testing.T) {
	for want, change := range map[string]func(*Admit){
		"if and only if":      func(a *Admit) { a.Roster = nil },
		"not among those":     func(a *Admit) { a.Roster.Self = 3 },
		"two sites of a run":  func(a *Admit) { a.Roster.Sites[1] = "north" },
		"has other sites":     func(a *Admit) { a.Phases[0].Sites = 4 },
		"has no test mode":    func(a *Admit) { a.TestMode, a.Budget.EpsilonMicro = true, Unlimited },
		"the name of the sit": func(a *Admit) { a.Roster.Sites[0] = "a\nb" },
	} {
		a := jointAdmit()
		change(&a)
		if _, err := Encode(a); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
