package privacy

import (
	"reflect"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/format/terminal"
)

func TestALedgerNamesTheSitesAndEpsilonByItsOwnShare(t *testing.T) {
	t.Parallel()
	m, statement := jointLedger(t, 3, 1, 1)
	stated := statement.Sites
	described, err := DescribeLedger(m.View())
	if err != nil {
		t.Fatal(err)
	}
	var table terminal.Table
	described.Rows(&table)
	for _, want := range []string{strings.Join(stated.Names, ", "), "h = 5", "ε is " + UpTo(2, stated.EpsilonOwnShare)} {
		if !strings.Contains(table.String(), want) {
			t.Errorf("%q is not in\n%s", want, table.String())
		}
	}
	if runs, err := JointRuns(m.View()); err != nil || len(runs) != 1 || !reflect.DeepEqual(runs[0].Sites, *stated) {
		t.Errorf("%+v, %v", runs, err)
	}
}
