package peer

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"time"
)

// TestRefusalsAreOfThoseThatAreThere: one that was removed need not be upgraded.
func TestRefusalsAreOfThoseThatAreThere(t *testing.T) {
	a := newPeers(Options{})
	a.refused["c2"] = refusal{"c2 is too old", time.Now()}
	a.refused["c3"] = refusal{"c3 was too old", time.Now().Add(-refusedFor)}
	if got := a.Refused(); len(got) != 1 || got[0] != "c2 is too old" {
		t.Errorf("%q", got)
	}
}

func TestHandshakeWithEarlierReleases(t *testing.T) {
	previous := []string{"jobs that sample or retrain", previousFeature}
	for name, c := range map[string]struct {
		knows    []string
		requires int
		refused  bool
	}{
		"the previous one":                {previous, 1, false},
		"the previous one, on a new log":  {previous, LogVersion, true},
		"the one before the previous one": {previous[:1], 1, true},
	} {
		self := Handshake{Version: "new", Reads: LogVersion, Requires: c.requires}
		var conn bytes.Buffer
		if err := writeFrame(&conn, featureHandshake{Version: "old", Knows: c.knows, Needs: c.knows[:1]}); err != nil {
			t.Fatal(err)
		}
		other, err := exchangeWithPrevious(&conn, self)
		var answer featureHandshake
		if err := errors.Join(err, readFrame(&conn, &answer)); err != nil {
			t.Fatal(err)
		}
		if why := self.mismatch("c2", other); (why != "") != c.refused {
			t.Errorf("%s: the refusal is %q", name, why)
		}
		if !slices.Equal(answer.Knows, c.knows) || (answer.Needs != nil) != c.refused {
			t.Errorf("%s is told %+v", name, answer)
		}
	}
}
