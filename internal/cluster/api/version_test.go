package api

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/process/buildinfo"
)

// What one version lacks is refused in a sentence that names both.
func TestRefusalsNameBothVersions(t *testing.T) {
	s := newSite(t, 1)
	err := s.client(s.issue("op", certs.Operator), "c1").call(t.Context(), http.MethodGet, "/v1/moons", nil, &struct{}{})
	if want := "this version knows no GET /v1/moons (coordinator c1 runs dploda " + buildinfo.Version + ", and this is dploda " + buildinfo.Version + ")"; err == nil || err.Error() != want {
		t.Errorf("%v, want %s", err, want)
	}
	first := &http.Response{StatusCode: http.StatusBadRequest, Header: http.Header{replicaHeader: {"c2"}},
		Body: io.NopCloser(strings.NewReader(`{"error":"the request's body is not what this version expects: unknown field \"moons\""}`))}
	if err := readProblem("c2:1", first); !strings.HasSuffix(err.Error(), "(coordinator c2 runs an early version of dploda, and this is dploda "+buildinfo.Version+")") {
		t.Error(err)
	}
}

// TestAnAnswerWithoutCoordinatorsTakesNoneAway: one of the first release tells a worker of none.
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
