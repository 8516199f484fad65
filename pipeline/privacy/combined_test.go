package privacy

import (
	"strings"
	"testing"
)

func TestCombineAddsEpsilonUnlessOneLedgerKeepsUnitsApart(t *testing.T) {
	// Each run's ledger has, by the time of its statement, the runs that it names.
	run := func(id, domain string, epsilon float64, own, others string) *Statement {
		d := &Domain{Domain: domain, Epsilon: finite(5), Delta: 1e-5, OtherCohorts: strings.Fields(others)}
		for _, id := range strings.Fields(own + " " + id) {
			d.Runs = append(d.Runs, DomainRun{Run: id})
		}
		return &Statement{RunID: id, Domain: d, EpsilonGranted: epsilon, Delta: 1e-5, Unit: "group", Adjacency: "add-remove"}
	}
	a, second := run("a", "d", 3, "", ""), run("b", "d@2", 2, "", "a")
	joint, overdrawn := run("b", "d@2", 2, "", "a"), run("b", "d", 4, "a", "")
	joint.Sites = new(Sites)
	overdrawn.Domain.Overdrawn = true
	for name, c := range map[string]struct {
		runs       []*Statement
		want       Guarantee
		ifDisjoint float64
		says       string
	}{
		"cohorts":             {[]*Statement{second, a}, Guarantee{3, 1e-5}, 3, "do not add up"},
		"one cohort":          {[]*Statement{a, run("b", "d", 1, "a", "")}, Guarantee{4, 2e-5}, 4, "so their ε add up"},
		"up to the budget":    {[]*Statement{a, run("b", "d", 4, "a", "")}, Guarantee{5, 1e-5}, 5, "so their ε add up"},
		"overdrawn":           {[]*Statement{a, overdrawn}, Guarantee{7, 2e-5}, 7, "so their ε add up"},
		"like names":          {[]*Statement{a, run("b", "d@2", 2, "", "x")}, Guarantee{5, 2e-5}, 3, "No one ledger"},
		"a joint run":         {[]*Statement{a, joint}, Guarantee{5, 2e-5}, 3, "No one ledger"},
		"cohorts, and a site": {[]*Statement{a, run("c", "e", 1, "", ""), second}, Guarantee{4, 2e-5}, 3, "No one ledger"},
	} {
		got, err := Combine(c.runs)
		if err != nil {
			t.Fatal(name, err)
		}
		text, err := got.Text()
		if got.Guarantee != c.want || got.IfDisjoint.Epsilon != c.ifDisjoint || err != nil || !strings.Contains(string(text), c.says) {
			t.Errorf("%s: %+v, %v\n%s", name, got, err, text)
		}
	}
	second.Unit = "image"
	if _, err := Combine([]*Statement{a, second}); err == nil {
		t.Error("one statement covers a group and an image")
	}
}
