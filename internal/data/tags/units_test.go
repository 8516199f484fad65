package tags

import (
	"crypto/sha256"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func imageOf(letter rune) Image {
	sum := sha256.Sum256([]byte(string(letter)))
	return Image{Stored: Tag(sum[:]), Flat: letter == '_'}
}

// unitsOf reads "ann:ab cd" as the unit ann with the images a and b, and one without a name. The image _ is flat,
// and a unit that ends in ! is conflicting.
func unitsOf(text string) (units []Unit) {
	for field := range strings.FieldsSeq(text) {
		var u Unit
		field, u.Conflicting = strings.CutSuffix(field, "!")
		if name, images, named := strings.Cut(field, ":"); named {
			u.Name, field = OfName(nil, name), images
		}
		for _, letter := range field {
			u.Images = append(u.Images, imageOf(letter))
		}
		units = append(units, u)
	}
	return units
}

// recordsOf reads runs that are divided by |. One that begins with ? does not tell whose each image is.
func recordsOf(text string) (records []Record) {
	for run := range strings.SplitSeq(text, "|") {
		units, vague := strings.CutPrefix(run, "?")
		r := NewRecord(unitsOf(units), nil)
		if vague {
			r.Units = nil
		}
		records = append(records, r)
	}
	return records
}

func TestAnImageKeepsItsUnit(t *testing.T) {
	for name, c := range map[string]struct {
		earlier, now string
		refused      bool
	}{
		"the same":                      {"ab cd", "dc ab", false},
		"renamed":                       {"A:ab B:cd", "B:ab C:cd", false},
		"grown and shrunk":              {"ab cd ef", "ax cdy z", false},
		"merged":                        {"ab cd", "abcd", true},
		"split":                         {"abcd", "ab cd", true},
		"one image moved":               {"ab cd", "a bcd", true},
		"parts of two merged":           {"ab cd", "ac", true},
		"split by way of another run":   {"ab|ac", "b c", true},
		"merged by way of another run":  {"a b|ac", "bc", true},
		"two years of one person":       {"a|b", "ab", false},
		"a test card":                   {"at bt", "at bt ct", false},
		"merged beside a test card":     {"at bt", "abt", true},
		"flat slices":                   {"a_ b", "a b_ c_", false},
		"a flat unit merged":            {"_ b", "b x_", false}, // whose it is, nothing tells
		"a copy of a unit":              {"ab", "ab ab", false},
		"merged after copies were gone": {"ab ab cd cd", "abcd", true},

		"stored, the same":             {"?A:ab B:cd", "A:ab B:cdx C:y", false},
		"stored, one has left":         {"?A:ab B:cd", "A:ab", false},
		"stored, renamed":              {"?A:ab B:cd", "X:ab Y:cd", false},
		"stored, merged":               {"?A:ab B:cd", "P:abcd", true},
		"stored, merged into one name": {"?A:ab B:cd", "A:abcd", true},
		"stored, merged in part":       {"?A:ab B:cd", "P:ac", true},
		"stored, split":                {"?A:ab B:cd", "A:a X:b B:cd", true},
		"stored, a test card":          {"?A:at B:c", "A:at B:c C:xt", false},
		"stored without names":         {"?a b", "ab", false},
	} {
		if got := Regrouped(recordsOf(c.earlier), unitsOf(c.now)); (got != nil) != c.refused {
			t.Errorf("%s: %q after %q concerns %d images", name, c.now, c.earlier, len(got))
		}
	}
	turned := unitsOf("xc")
	turned[0].Images[0].Likenesses = []Tag{imageOf('a').Stored}
	if Regrouped(recordsOf("ab cd"), turned) == nil {
		t.Error("an image that was turned has changed its unit")
	}
}

func TestAConflictStaysOne(t *testing.T) {
	for name, c := range map[string]struct {
		earlier, now string
		refused      bool
	}{
		"the same":                 {"a! a! b", "a! a! b c", false},
		"both copies are gone":     {"a! a! b", "b", false},
		"a conflict of new images": {"b", "a! a! b", false},
		"a copy in a set unread":   {"a! a! a", "a! a! a", false},
		"a test card of theirs":    {"at! at! bt", "bt", false},
		"one copy is gone":         {"a! a! b", "a b", true},
		"a copy has come":          {"a b", "a! a! b", true},
		"in the first of two runs": {"a! a!|b", "a b", true},
		"known by name":            {"A:a! B:a!", "A:c", true},
		"renamed and grown":        {"A:a! B:a!", "X:ac", true},
		"all of its images shared": {"ab! ab! at bt", "ab at bt", true},
		"stored without units":     {"?a", "a! a!", false}, // the statement then says so
	} {
		if got := ConflictChanged(recordsOf(c.earlier), unitsOf(c.now)); (got != nil) != c.refused {
			t.Errorf("%s: %q after %q concerns %d images", name, c.now, c.earlier, len(got))
		}
	}
}

func TestAPersonIsFollowedThroughTheRuns(t *testing.T) {
	records := recordsOf("A:at_ B:bt|A:c B:b_|X:cd Y:e|?A:c|?Z:d")
	for name, c := range map[string]struct {
		id, images string
		want       []int
	}{
		"by an id":              {"A", "", []int{1, 1, 1, 2, 1}},
		"by an image":           {"", "d", []int{1, 1, 1, 2, 1}},
		"beside a test card":    {"", "bt", []int{1, 1, 0, 0, 0}},
		"by a test card":        {"", "t", []int{2, 2, 1, 2, 1}},
		"by images of two":      {"", "de", []int{1, 1, 2, 2, 1}},
		"whom no run has read":  {"N", "nt", []int{0, 0, 0, 0, 0}},
		"by a flat image alone": {"", "_", []int{0, 0, 0, 0, 0}},
	} {
		query := unitsOf(c.id + ":" + c.images)[0]
		names := []Tag{query.Name}[:len(c.id)]
		var got []int
		for _, r := range records {
			units, images := Identify(records, names, query.Images).In(r)
			got = append(got, units+images)
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestAWithdrawalTakesOnePersonOut(t *testing.T) {
	record := recordsOf("A:at_ B:b_ C:c")[0]
	ann := Identify([]Record{record}, []Tag{OfName(nil, "A")}, nil)
	for now, want := range map[string]bool{"B:b_ C:c": true, "B:b C:c": false, "C:c": false, "B:b_c": false, "B:b_ C:c D:d": false} {
		if ann.LeaveOnly(record, unitsOf(now)) != want {
			t.Errorf("%q: want %v", now, want)
		}
	}
	for now, refused := range map[string]bool{"A:at X:xt": false, "X:at Y:ta Z:a": false, "X:xt Y:yt": true} {
		if got := ann.Strangers(unitsOf(now)); (len(got) > 0) != refused {
			t.Errorf("%q has %d images of hers among strangers", now, len(got))
		}
	}
}

func TestAWithdrawnNameCountsInItsOwnDomain(t *testing.T) {
	dir := t.TempDir()
	s, err := Open(dir, 0)
	if err != nil {
		t.Fatal(err)
	}
	write(t, s, [16]byte{1}, nil)
	id, ann := [16]byte{2}, recordsOf("A:a")[0]
	file, content := filepath.Join(dir, WithdrawalPath(id)), s.EncodeWithdrawal(id, "d", ann.Tags)
	if err := os.WriteFile(file, content, 0o600); err != nil {
		t.Fatal(err)
	}
	for domain, byName := range map[string]bool{"d": true, "other": false} {
		p, _, err := Withdrawn(dir, domain)
		if err != nil || p.Has(unitsOf("A:x")[0]) != byName || !p.Has(unitsOf("X:a")[0]) {
			t.Errorf("in domain %s: %v", domain, err)
		}
	}
	if err := os.Truncate(file, 100); err != nil {
		t.Fatal(err)
	}
	if _, _, err := Withdrawn(dir, "d"); err == nil {
		t.Error("a damaged withdrawal is passed over")
	}
}
