package api

import (
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/system/buildinfo"
)

func TestRefusalsNameBothVersionsIfTheyDiffer(t *testing.T) {
	const plain = "config: unknown key moons"
	for version, want := range map[string]string{
		buildinfo.Version: plain,
		"v0":              plain + " (coordinator c2 runs dploda v0, and this is dploda " + buildinfo.Version + ": upgrade the older one)",
	} {
		answer := &http.Response{
			StatusCode: http.StatusBadRequest,
			Header:     http.Header{replicaHeader: {"c2"}, versionHeader: {version}},
			Body:       io.NopCloser(strings.NewReader(`{"error":"` + plain + `"}`)),
		}
		if err := readProblem("c2:1", answer); !errors.As(err, new(Refused)) || err.Error() != want {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

// TestAnAnswerWithoutCoordinatorsTakesNoneAway: one that has not joined yet knows none.
func TestAnAnswerWithoutCoordinatorsTakesNoneAway(t *testing.T) {
	c, err := NewClient(ClientOptions{Addresses: []string{"c1:7400"}})
	if err != nil {
		t.Fatal(err)
	}
	c.learn([]string{"c2:7400"})
	c.learn(nil)
	if got := c.candidates(); !slices.Equal(got, []string{"c1:7400", "c2:7400"}) {
		t.Errorf("it knows %q", got)
	}
}
