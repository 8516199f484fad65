package persons

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
)

// These are the cases that the histories do not reach: test cards, flat images, conflicts and stored records.

// unitsIn reads "ann:ab cd" as the unit ann with the images a and b, and one without a name. The image _ is flat,
// and a unit that ends in ! is conflicting.
func unitsIn(text string) []tags.Unit {
	var units []tags.Unit
	for field := range strings.FieldsSeq(text) {
		var u tags.Unit
		field, u.Conflicting = strings.CutSuffix(field, "!")
		if name, images, named := strings.Cut(field, ":"); named {
			u.Name = tags.OfName(nil, name)
			field = images
		}
		for _, letter := range field {
			image := imageOf(letter)
			image.Flat = letter == '_'
			image.Path = tags.OfPath(nil, fmt.Sprint(len(units)))
			u.Images = append(u.Images, image)
		}
		units = append(units, u)
	}
	return units
}

func runOn(text string) Run {
	return Run{Domain: "a", Cohort: 1, Grouped: true, Directed: true, Record: tags.NewRecord(unitsIn(text), nil)}
}

// registerOf reads runs that are divided by |. One that begins with ? does not tell whose each image is.
func registerOf(text string) Register {
	var r Register
	for part := range strings.SplitSeq(text, "|") {
		units, vague := strings.CutPrefix(part, "?")
		run := runOn(units)
		run.ID = ledger.RunID{byte(1 + len(r.Runs))}
		run.Record.Partial = true
		if vague {
			run.Record.Units = nil
		}
		r.Runs = append(r.Runs, run)
	}
	return r
}

// ask reads a query as unitsIn reads a unit.
func ask(text string) Query {
	u := unitsIn(text)[0]
	q := Query{Domain: "a", Grouped: true, Images: u.Images}
	if u.Name != (tags.Tag{}) {
		q.IDs = []tags.Tag{u.Name}
	}
	return q
}

func reasonOf(v Verdict) Reason {
	if v.Refusal == nil {
		return 0
	}
	return v.Refusal.Reason
}

func TestAnImageKeepsItsUnitAndAConflictStaysOne(t *testing.T) {
	for name, c := range map[string]struct {
		earlier, now string
		want         Reason
	}{
		"the same":                      {"ab cd", "dc ab", 0},
		"renamed":                       {"A:ab B:cd", "B:ab C:cd", 0},
		"grown and shrunk":              {"ab cd ef", "ax cdy z", 0},
		"merged":                        {"ab cd", "abcd", Regrouped},
		"split":                         {"abcd", "ab cd", Regrouped},
		"split with an overlap":         {"ab", "abx aby", Regrouped},
		"one image moved":               {"ab cd", "a bcd", Regrouped},
		"parts of two merged":           {"ab cd", "ac", Regrouped},
		"split by way of another run":   {"ab|ac", "b c", Regrouped},
		"merged by way of another run":  {"a b|ac", "bc", Regrouped},
		"merged by a stored run":        {"ab cd|abcd", "abcd", Regrouped},
		"two years of one person":       {"a|b", "ab", 0},
		"a test card":                   {"at bt", "at bt ct", 0},
		"merged beside a test card":     {"at bt", "abt", Regrouped},
		"flat slices":                   {"a_ b", "a b_ c_", 0},
		"a flat unit merged":            {"_ b", "b x_", 0}, // whose it is, nothing tells
		"a copy of a unit":              {"ab", "ab ab", 0},
		"merged after copies were gone": {"ab ab cd cd", "abcd", Regrouped},
		"misfiled among new images":     {"A:ab B:cd", "A:x B:ya", Contradicted},
		"a missing person's id":         {"A:ab B:cd C:ef", "A:cd B:ef C:x", 0},
		"a missing person's own id":     {"A:ab B:cd C:ef", "A:x B:ef C:cd", Unclear},
		"an id from before":             {"A:ab B:cd C:ef|B:ef C:cd", "A:x B:ef C:cd", Unclear},

		"stored, the same":             {"?A:ab B:cd", "A:ab B:cdx C:y", 0},
		"stored, one has left":         {"?A:ab B:cd", "A:ab", 0},
		"stored, renamed":              {"?A:ab B:cd", "X:ab Y:cd", 0},
		"stored, merged":               {"?A:ab B:cd", "P:abcd", Regrouped},
		"stored, merged into one name": {"?A:ab B:cd", "A:abcd", Regrouped},
		"stored, merged in part":       {"?A:ab B:cd", "P:ac", Regrouped},
		"stored, split":                {"?A:ab B:cd", "A:a X:b B:cd", Regrouped},
		"stored, a test card":          {"?A:at B:c", "A:at B:c C:xt", 0},
		"stored without names":         {"?a b", "ab", 0},

		"the same conflict":        {"a! a! b", "a! a! b c", 0},
		"both copies are gone":     {"a! a! b", "b", 0},
		"a conflict of new images": {"b", "a! a! b", 0},
		"a copy in a set unread":   {"a! a! a", "a! a! a", 0},
		"a test card of theirs":    {"at! at! bt", "bt", 0},
		"one copy is gone":         {"a! a! b", "a b", Redirected},
		"a copy has come":          {"a b", "a! a! b", Redirected},
		"in the first of two runs": {"a! a!|b", "a b", Redirected},
		"known by name":            {"A:a! B:a!", "A:c", Redirected},
		"renamed and grown":        {"A:a! B:a!", "X:ac", Redirected},
		"all of its images shared": {"ab! ab! at bt", "ab at bt", Redirected},
		"stored without units":     {"?a", "a! a!", 0}, // the statement then says so
	} {
		before := registerOf(c.earlier)
		v, next := Decide(before, runOn(c.now))
		if got := reasonOf(v); got != c.want || (len(next.Runs) > len(before.Runs)) != (got == 0) {
			t.Errorf("%s: %q after %q gives reason %d, and %d runs", name, c.now, c.earlier, got, len(next.Runs))
		}
	}
}

func TestATurnedImageIsKnownFromThenOn(t *testing.T) {
	turned := runOn("x cd")
	turned.Record.Units[0].Images[0].Likenesses = []tags.Tag{imageOf('y').Stored, imageOf('a').Stored}
	_, next := Decide(registerOf("a cd"), turned)
	if found, err := Find(next, ask("x")); err != nil || len(found.Reads) != 2 {
		t.Errorf("it was read by %v: %v", found.Reads, err)
	}
}

func TestAPersonIsFoundInStoredRuns(t *testing.T) {
	r := registerOf("A:at_ B:bt C:ft|A:c B:b_|X:cd Y:e|?X:c|?Z:d")
	for query, want := range map[string][]int{
		"A:": {1, 1, 1, 1, 1}, "d": {1, 1, 1, 1, 1}, "bt": {1, 1}, "de": {1, 1, 2, 1, 1}, "t": nil, "N:nt": nil, "Z:": {1},
	} {
		found, err := Find(r, ask(query))
		var got []int
		for _, read := range found.Reads {
			got = append(got, read.Units)
		}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s is %v units: %v", query, got, err)
		}
	}
}

// withdrawn returns a register after a withdrawal.
func withdrawn(t *testing.T, r Register, q Query, consent Consent) Register {
	t.Helper()
	all, _, err := Withdraw(r, q, consent)
	if err != nil {
		t.Fatal(err)
	}
	r.Withdrawals = slices.Concat(r.Withdrawals, all)
	return r
}

// leftOut returns the indices of the units that have withdrawn, or else the refusal's reason.
func leftOut(r Register, run Run) string {
	v, _ := Decide(r, run)
	if v.Refusal != nil {
		return fmt.Sprint("reason ", int(v.Refusal.Reason))
	}
	text := ""
	for n, s := range v.Units {
		if s.Withdrawn {
			text += fmt.Sprint(n)
		}
	}
	if v.Changed {
		text += " changed"
	}
	return text
}

func TestAWithdrawalTakesOnePersonOut(t *testing.T) {
	r := withdrawn(t, registerOf("A:adt_ B:bt_ C:ct"), ask("A:"), Consent{})
	refused := fmt.Sprint("reason ", int(WithdrawnImage))
	for now, want := range map[string]string{
		"A:x B:bt": "0", "X:at B:bt": "0", "A:bt B:ct": "", "X:xa Y:ya": refused, "B:ba": refused, "A:ax B:bx": refused,
	} {
		if got := leftOut(r, runOn(now)); got != want {
			t.Errorf("a new run on %q: %q", now, got)
		}
	}
	for now, want := range map[string]string{
		"B:bt_ C:ct": "", "X:a Y:bt_ Z:ct": "0", "B:bt C:ct": " changed", "C:ct": " changed", "B:bt_ct": " changed", "B:bt_ C:ct D:e": " changed",
	} {
		resumed := runOn(now)
		resumed.ID = r.Runs[0].ID
		if got := leftOut(r, resumed); got != want {
			t.Errorf("the run goes on with %q: %q", now, got)
		}
	}
}

func TestAStoredWithdrawalOutlivesARenumbering(t *testing.T) {
	r := registerOf("A:a B:b C:c")
	r.Withdrawals = []tags.Withdrawal{{Domain: "a", Tags: runOn("A:a").Record.Tags, After: tags.Undated}}
	renumbered := runOn("A:b B:c")
	renumbered.ID = ledger.RunID{9}
	_, r = Decide(r, renumbered)
	if got := leftOut(r, runOn("A:b B:c X:a")); got != "2" {
		t.Errorf("left out: %q", got)
	}
}

func TestAWithdrawalOutlivesARunThatIsClosedUnspent(t *testing.T) {
	r := withdrawn(t, registerOf("A:a B:b|A:b B:a"), ask("a"), Consent{})
	r.Runs[1].Void = true
	if got := leftOut(r, runOn("X:a Y:b")); got != "0" {
		t.Errorf("left out: %q", got)
	}
}

func TestAWithdrawalInDoubtFails(t *testing.T) {
	r := registerOf("A:a B:b C:c D:d|A:x")
	r.Runs[1].Domain = "b"
	for query, want := range map[string]Doubt{"N:": Nobody, "N:n": Nobody, "N:b": Nobody, "n": NoID, "bc": Many, "B:c": Many, "A:": HasNamesake} {
		all, _, err := Withdraw(r, ask(query), Consent{})
		if doubt, ok := errors.AsType[*Doubtful](err); !ok || doubt.Doubt != want || all != nil {
			t.Errorf("%s: %v", query, err)
		}
	}
	elsewhere := runOn("A:x")
	elsewhere.Domain = "b"
	for name, c := range map[string]struct {
		query   string
		consent Consent
		run     Run
		want    string
	}{
		"unread":         {"N:n", Consent{Unread: true}, runOn("N:y X:n B:b"), "01"},
		"two units":      {"bc", Consent{Units: 2}, runOn("A:a B:b C:c"), "12"},
		"the same":       {"A:", Consent{Namesakes: SamePerson}, elsewhere, "0"},
		"somebody other": {"A:", Consent{Namesakes: OtherPersons}, elsewhere, ""},
	} {
		if got := leftOut(withdrawn(t, r, ask(c.query), c.consent), c.run); got != c.want {
			t.Errorf("%s: %q is left out", name, got)
		}
	}
}

func TestAnErasedImageIsFoundByItsPath(t *testing.T) {
	q := Query{Domain: "a", Erased: [][]tags.Tag{{tags.OfPath(nil, "data/1"), tags.OfPath(nil, "1")}}}
	if got := leftOut(withdrawn(t, registerOf("a b c"), q, Consent{}), runOn("b a")); got != "0" {
		t.Errorf("left out: %q", got)
	}
	_, err := Find(registerOf("a b c|a c"), q)
	if passed, ok := errors.AsType[*PassedOn](err); !ok || len(passed.Runs) != 2 {
		t.Errorf("a path of two images: %v", err)
	}
}

func TestANamesakeOfSeveralHoldersIsNamedByARunOrAnImage(t *testing.T) {
	r := registerOf("A:a B:b|A:b B:a")
	consent := Consent{Unread: true, Namesakes: SamePerson}
	byRun := ask("A:")
	byRun.Domain = "b"
	_, _, err := Withdraw(r, byRun, consent)
	if passed, ok := errors.AsType[*PassedOn](err); !ok || passed.Domain != "a" || len(passed.Runs) != 2 {
		t.Fatalf("without a run: %v", err)
	}
	byRun.AsElsewhere = []ledger.RunID{r.Runs[0].ID}
	byImage := ask("A:a")
	byImage.Domain = "b"
	for _, q := range []Query{byRun, byImage} {
		after := withdrawn(t, withdrawn(t, r, q, consent), q, consent)
		if got := leftOut(after, runOn("A:b B:a")); got != "1" {
			t.Errorf("left out: %q", got)
		}
		if counts := CountWithdrawn(after); counts["a"] != 1 || counts["b"] != 1 {
			t.Errorf("counted: %v", counts)
		}
	}
}

func TestANamesakeHasTheIDThatWasAskedFor(t *testing.T) {
	r := registerOf("A:a B:b|A:b B:a|A:x B:y")
	r.Runs[2].Domain = "b"
	q := ask("A:")
	q.AsIn = r.Runs[0].ID
	consent := Consent{Namesakes: SamePerson}
	if _, found, _ := Withdraw(r, q, consent); !slices.Equal(found.Undecided, []string{"b"}) {
		t.Errorf("undecided: %v", found.Undecided)
	}
	elsewhere := runOn("A:x B:y")
	elsewhere.Domain = "b"
	if got := leftOut(withdrawn(t, r, q, consent), elsewhere); got != "0" {
		t.Errorf("left out: %q", got)
	}
}
