package sites

import (
	"crypto/sha256"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
)

// uniform tests the top four bits by χ² with 15 degrees of freedom, which exceeds 80 with a probability below 1e-10.
func uniform(words []int32) bool {
	var counts [16]float64
	for _, w := range words {
		counts[uint32(w)>>28]++
	}
	chi, expected := 0.0, float64(len(words))/16
	for _, n := range counts {
		chi += math.Pow(n-expected, 2) / expected
	}
	return chi < 80
}

func negative(v []int32) []int32 {
	v = slices.Clone(v)
	for i := range v {
		v[i] = -v[i]
	}
	return v
}

// Site 0 colludes with the relay, and takes its masks off the others' vectors of zeros.
func TestOnlyTheSumOfAllHonestSitesShows(t *testing.T) {
	roster, r := rosterOf(4), Round{Position: Position{1, 2}}
	stripped := func(site int, r Round) []int32 {
		masked := memberOf(t, roster, secretOf(site)).Mask(r, make([]int32, 2000))
		memberOf(t, roster, secretOf(0)).AddPairMask(masked, r, site)
		return masked
	}
	if sum := add(stripped(1, r), stripped(2, r), stripped(3, r)); slices.Max(sum) != 0 || slices.Min(sum) != 0 || uniform(sum) {
		t.Error("the masks of the honest sites do not cancel")
	}
	views := map[string][]int32{"one site": stripped(1, r), "two of three": add(stripped(1, r), stripped(2, r))}
	for name, other := range map[string]Round{
		"step": {Position: Position{1, 3}}, "phase": {Position: Position{2, 2}}, "state": {Position: r.Position, State: [32]byte{1}},
		"attempt": {Position: r.Position, Attempt: [32]byte{1}}, "stage": {Position: r.Position, Stage: stageTickets},
		"roster": {Position: r.Position, Without: only(2)},
	} {
		views["a site in another "+name] = add(stripped(1, r), stripped(2, r), stripped(3, other))
		views["the difference to another "+name] = add(stripped(1, r), negative(stripped(1, other)))
	}
	before := stripped(1, r)
	roster.Run[0]++
	views["the difference to another run"] = add(before, negative(stripped(1, r)))
	for name, view := range views {
		if !uniform(view) {
			t.Errorf("%s is not uniform", name)
		}
	}
}

// Site 1 was rolled back, and sends a second share of a step. Site 0 colludes with the relay, and site 2 has sent once.
func TestASecondShareIsInNoTotal(t *testing.T) {
	roster, zeros := rosterOf(3), make([]int32, 2000)
	stripped := func(site int, attempt byte) []int32 {
		m := memberOf(t, roster, secretOf(site))
		r := Round{Position: Position{1, 2}}
		stored := m.Mask(r, zeros)
		r.Attempt[0] = attempt
		sent := m.Bind(r, stored)
		memberOf(t, roster, secretOf(0)).AddPairMask(sent, r, site)
		return sent
	}
	first, second, other := stripped(1, 1), stripped(1, 2), stripped(2, 1)
	if !slices.Equal(add(first, other)[:len(zeros)], zeros) {
		t.Error("the masks of one attempt do not cancel")
	}
	if !uniform(add(second, other)) || !uniform(add(first, negative(second))) {
		t.Error("the second share shows")
	}
}

func TestTheRelayCannotReadATotal(t *testing.T) {
	roster, zeros := rosterOf(2), make([]int32, 2000)
	a, b := memberOf(t, roster, secretOf(0)), memberOf(t, roster, secretOf(1))
	total := add(a.Mask(Round{}, zeros), b.Mask(Round{}, zeros))
	if sum, err := b.Unmask(Round{}, total); err != nil || !slices.Equal(sum, zeros) || !uniform(total) {
		t.Errorf("error %v; the relay's total is uniform: %v", err, uniform(total))
	}
}

// Sites of different releases and processors must derive the same masks.
func TestMasksKeepTheirBits(t *testing.T) {
	masked := memberOf(t, rosterOf(3), secretOf(0)).Mask(Round{Position: Position{1, 2}, State: [32]byte{3}}, []int32{1, -2, 3})
	if got := fmt.Sprintf("%x", sha256.Sum256(appendWords(nil, masked))); got != "fbfb645f983a6941cff7ef514cf11ff695e2f4571764c62879699aa9b5fbef5e" {
		t.Errorf("the masks have the hash %s: raise Version", got)
	}
}

func TestKeysAreChecked(t *testing.T) {
	roster := rosterOf(2)
	if _, err := NewMember(roster, secretOf(5), testGroupKey); err == nil {
		t.Error("a stranger is a member")
	}
	if text := fmt.Sprintf("%v %+v %#v", memberOf(t, roster, secretOf(0)), memberOf(t, roster, secretOf(0)), memberOf(t, roster, secretOf(0))); strings.ContainsAny(text, "0123456789") {
		t.Errorf("a member prints as %s", text)
	}
	clear(roster.Keys[1][32:]) // a point of low order
	if _, err := NewMember(roster, secretOf(0), testGroupKey); err == nil || !strings.Contains(err.Error(), "site s1") {
		t.Errorf("a key that gives known masks: %v", err)
	}
}
