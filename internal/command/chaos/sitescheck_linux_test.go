package chaos

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
)

func TestChargesThatNoKillExplainsAreFound(t *testing.T) {
	type site struct{ kills, charges, commits int } // of 10 steps and a reserve of 1
	for name, c := range map[string]struct {
		sites []site
		want  string
	}{
		"peace":                        {[]site{{0, 10, 10}, {0, 10, 10}}, "<nil>"},
		"a kill":                       {[]site{{1, 11, 10}, {0, 10, 10}}, "<nil>"},
		"another site's kill":          {[]site{{1, 10, 10}, {0, 11, 10}}, "has lost 1 charges, and was killed 0 times"},
		"a reserve used up":            {[]site{{2, 11, 9}, {0, 10, 9}}, "<nil>"},
		"a reserve used up by nothing": {[]site{{1, 11, 9}, {0, 10, 9}}, "has lost 2 charges"},
		"short for no reason":          {[]site{{5, 10, 9}, {5, 10, 9}}, "though no reserve is used up"},
		"unlike steps":                 {[]site{{0, 10, 10}, {2, 11, 9}}, "has 9 steps at site 1, and 10 at 0"},
	} {
		var all []outcome
		for i, s := range c.sites {
			p := ledger.PhaseView{Mechanism: plan.Mechanism{Phase: "guide", Steps: 10, Reserve: 1, Sites: 2, Trusted: 1}, Charges: s.charges, Commits: s.commits, Complete: true}
			all = append(all, outcome{fmt.Sprint(i), s.kills, ledger.RunView{Phases: []ledger.PhaseView{p}}})
		}
		if err := new(Report).countCharges(all); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
