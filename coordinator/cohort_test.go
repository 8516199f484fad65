package coordinator

import (
	"testing"

	"github.com/dploda/dploda/dp/ledger"
)

// A new cohort has its domain's whole budget, and takes no unit that another one knows by an image or by its name.
func TestAUnitJoinsOneCohort(t *testing.T) {
	t.Parallel()
	dir := memoryDir(t)
	register(t, dir, "patients", 2_000_000)
	run := func(id byte, domain, name string, images ...string) *trial {
		x := private(t, dir, id, domain, images...)
		x.id.UnitNames = func() ([]string, error) { return []string{name}, nil }
		return x
	}
	run(1, "patients", "Ann", "a", "b").mustRun()
	run(2, "patients@2", "Ann", "c").refused("a known name", "cohort 1")
	run(2, "patients@2", "Bob", "c", "a").refused("a known image", "cohort 1")
	run(2, "others@2", "Bob", "c").refused("a cohort of no domain", "dploda domain register others ")
	if view := siteView(t, dir); len(view.Domains) != 1 {
		t.Errorf("refused runs have left %d domains", len(view.Domains))
	}
	run(2, "patients@2", "Bob", "c").admitted("a new unit")
	run(2, "patients@2", "Robert", "c").admitted("the same run, resumed after a renaming")
	run(3, "patients", "Bob", "d").refused("back to the first cohort", "cohort 2")

	view := siteView(t, dir)
	second, _ := view.Run(ledger.RunID{2})
	if d := view.Domains[1]; d.Budget != view.Domains[0].Budget || d.Charged || second.Admit.Declared != view.Runs[0].Admit.Declared {
		t.Errorf("the second cohort is %+v", d)
	}
	register(t, dir, "others", 2_000_000)
	run(4, "others", "Ann", "e").admitted("another domain's own numbering")
}
