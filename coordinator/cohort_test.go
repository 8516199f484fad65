package coordinator

import (
	"strings"
	"testing"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
)

// A new cohort has its domain's whole budget, and takes no unit that another one knows by an image or by its name.
func TestAUnitJoinsOneCohort(t *testing.T) {
	t.Parallel()
	dir := memoryDir(t)
	register(t, dir, "patients", 2_000_000)
	run := func(id byte, domain, name string, images ...string) *trial {
		return ofUnits(t, dir, id, domain, name+":"+strings.Join(images, ""))
	}
	run(1, "patients", "Ann", "a", "b", "_").mustRun()
	run(2, "patients@2", "Bob", "_").refused("a flat unit", "cohort 1")
	run(2, "patients@2", "Ann", "c").refused("a known name", "cohort 1")
	run(2, "patients@2", "Bob", "c", "a").refused("a known image", "cohort 1")
	run(2, "others@2", "Bob", "c").refused("a cohort of no domain", "dploda domain register others ")
	if view := siteView(t, dir); len(view.Domains) != 1 {
		t.Errorf("refused runs have left %d domains", len(view.Domains))
	}
	run(2, "patients@2", "Bob", "c", "_").admitted("a new unit, with a flat slice")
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

// ofUnits is a private run on units such as "Ann:ab", who has the images a and b. The image _ is flat.
func ofUnits(t *testing.T, dir string, id byte, domain string, units ...string) *trial {
	var marks []string
	var all []tags.Unit
	x := private(t, dir, id, domain)
	for _, text := range units {
		name, images, _ := strings.Cut(text, ":")
		u := tags.Unit{Name: tags.OfName(nil, name)}
		for _, image := range strings.Split(images, "") {
			tag, _ := tagsOf(image)(nil)
			if u.Images = append(u.Images, tags.Image{Stored: tag[0], Flat: image == "_"}); image != "_" {
				marks = append(marks, image)
			}
		}
		all = append(all, u)
	}
	x.id.Tags = func([]byte) ([]tags.Tag, error) { return tags.Images(tags.NewRecord(all, nil).Tags), nil }
	x.id.Likenesses = func([]byte) ([]tags.Tag, error) { return tagsOf(marks...)(nil) }
	x.id.Units = func([]byte, bool) ([]tags.Unit, error) { return all, nil }
	return x
}

func TestARunThatRegroupsIsRefusedBeforeItSpends(t *testing.T) {
	t.Parallel()
	dir := memoryDir(t)
	register(t, dir, "patients", 30_000_000)
	ofUnits(t, dir, 1, "patients", "all:abcd").admitted("a first grouping")
	ofUnits(t, dir, 2, "patients", "Ann:ab", "Bob:cd").refused("beside an open run", "grouped into other units")
	onSite(t, dir, func(s *Store) error { return s.CloseRun(ledger.RunID{1}) })
	ofUnits(t, dir, 2, "patients", "Ann:ab", "Bob:cd").mustRun() // the first has read nothing
	entries := siteView(t, dir).Entries
	ofUnits(t, dir, 3, "patients", "Ann:abcd").refused("merged", "grouped into other units")
	ofUnits(t, dir, 3, "patients", "Ann:a", "Anne:b").refused("split", "grouped into other units")
	if now := siteView(t, dir).Entries; now != entries {
		t.Errorf("refused runs have left %d entries", now-entries)
	}
	ofUnits(t, dir, 3, "patients", "Anne:abx", "Cy:y").admitted("renamed and grown")
}

func TestNoStepReadsAWithdrawnUnit(t *testing.T) {
	t.Parallel()
	dir := memoryDir(t)
	register(t, dir, "patients", 30_000_000)
	ofUnits(t, dir, 1, "patients", "Ann:a", "Bob:b").admitted("both")
	before := siteView(t, dir).Head
	onSite(t, dir, func(s *Store) error {
		return s.Withdraw(t.Context(), tags.Withdrawal{Domain: "patients", Tags: []tags.Tag{tags.OfName(nil, "Ann")}, After: 1})
	})
	if siteView(t, dir).Head != before {
		t.Error("the ledger shows the withdrawal")
	}
	ofUnits(t, dir, 1, "patients", "Ann:a", "Bob:b").refused("resumed with her", "has withdrawn")
	ofUnits(t, dir, 2, "patients", "Ann:new").refused("begun with her", "has withdrawn")
	ofUnits(t, dir, 1, "patients", "Bob:b").mustRun()
}
