package privacy

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheEpsilonOfSeveralUnitsIsStatedAndVerified(t *testing.T) {
	t.Parallel()
	path, _, s := statedLedger(t)
	if err := s.AddSeveral(); err != nil || len(s.Several) != 3 {
		t.Fatal(s.Several, err)
	}
	if two := s.Several[0]; two.Units != 2 || two.Epsilon < 2*s.EpsilonGranted || s.Several[2].Epsilon < 10*two.Epsilon {
		t.Errorf("%v beside ε %v of one", s.Several, s.EpsilonGranted)
	}
	text, err := s.Markdown()
	if err != nil || !strings.Contains(string(text), UpTo(1, s.Several[1].Epsilon)+" for 5 images") {
		t.Errorf("%v:\n%s", err, text)
	}
	for _, want := range []error{nil, ErrNotVerified} {
		content, err := s.JSON()
		save(t, filepath.Dir(path), "privacy.json", content, err)
		if _, err := Verify(path, ""); !errors.Is(err, want) {
			t.Errorf("with %v: %v, want %v", s.Several, err, want)
		}
		s.Several[1].Epsilon *= 0.999
	}
}

func TestPersonsAreProtectedOnlyIfTheFilesWereChecked(t *testing.T) {
	t.Parallel()
	ownersUnits := NewChecks([]string{checkPeople, checkCopies})
	ownersUnits.OwnersUnits()
	for name, c := range map[string]struct {
		checks *Checks
		want   bool
	}{
		"both checks":       {NewChecks([]string{checkPeople, checkCopies}), true},
		"people skipped":    {NewChecks([]string{checkCopies}), false},
		"copies skipped":    {NewChecks([]string{checkPeople}), false},
		"people only warns": {ownersUnits, false},
		"none is recorded":  {nil, false},
	} {
		s := Statement{Unit: "group", UnitDeclared: "person", Checks: c.checks}
		if strings.Contains(s.UnitInWords(), "each person is protected") != c.want {
			t.Errorf("%s: %s", name, s.UnitInWords())
		}
	}
}
