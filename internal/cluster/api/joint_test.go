package api

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/jobs"
)

type fakeKeys struct{}

func (fakeKeys) SiteKey(context.Context, jobs.ID) (SiteKey, error) {
	return SiteKey{Public: "key"}, nil
}

func (fakeKeys) Withdrawal(context.Context, *config.Sites) (json.RawMessage, error) {
	return json.RawMessage("{}"), nil
}

var roster = Roster{Sites: []RosterSite{{"north", "key-n"}, {"south", "key-s"}}, Self: "north", Trusted: 1}

func TestAnOperatorAloneCannotSubmitAJointRun(t *testing.T) {
	s := newSite(t, 1)
	operator, administrator := s.client(s.issue("op", certs.Operator), "c1"), s.client(s.issue("c9", certs.Coordinator), "c1")
	run := jobs.ID{7}
	const private = "data: {kind: idx, nominal_size: 9000, class_names: [a, b]}\nprivacy: {domain: cells}"
	spec, err := config.ParseRun("config", []byte(private), nil)
	if err != nil {
		t.Fatal(err)
	}

	honest := config.Sites{
		Run: run.String(), Relay: "ws://relay:7500", Self: "north", Trusted: 1, GroupKey: jobs.Hash{1}.String(),
		Roster:  []config.Site{{Name: "north", Key: "key-n", Units: 9000}, {Name: "south", Key: "key-s", Units: 9000}},
		Classes: []string{"a", "b"},
	}
	submit := func(change func(*config.Sites)) error {
		section := honest
		section.Roster = slices.Clone(honest.Roster)
		change(&section)
		spec.Sites = &section
		_, err := operator.Submit(t.Context(), SubmitRequest{Job: run, Kind: jobs.Run, Config: string(spec.Resolved())})
		return err
	}
	expect := func(err error, want string) {
		t.Helper()
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Fatalf("%v, want %q", err, want)
		}
	}
	same, moved := func(*config.Sites) {}, func(s *config.Sites) { s.Relay = "ws://other:7500" }

	expect(submit(same), "has no key for this joint run")
	expect(administrator.Allow(t.Context(), &honest), "has no key for this joint run")
	expect(s.replicas[0].Propose(t.Context(), jobs.Agree{Path: jobs.SecretPath(run), Hash: jobs.Hash{7}}), "")
	expect(submit(same), "is not allowed to take part")
	expect(operator.Allow(t.Context(), &honest), "takes the certificate of a coordinator")
	expect(administrator.Allow(t.Context(), &honest), "")
	for _, change := range []func(*config.Sites){
		func(s *config.Sites) { s.Trusted = 2 },
		func(s *config.Sites) { s.Roster[1].Key = "the operator's" },
		func(s *config.Sites) { s.Roster = append(s.Roster, config.Site{Name: "invented", Key: "k", Units: 1}) },
	} {
		expect(submit(change), "are not those that were allowed")
	}
	expect(submit(moved), "is allowed with the relay ws://relay:7500")
	expect(operator.call(t.Context(), http.MethodPost, "/v1/jobs", map[string]string{"secret": "00"}, nil), `unknown field "secret"`)
	if n := len(s.replicas[0].View().Jobs); n != 0 {
		t.Fatalf("%d jobs are queued", n)
	}
	expect(submit(same), "")
	expect(submit(same), "") // a client asks again

	// It moves to another relay once that is allowed and the job is stopped.
	there := honest
	moved(&there)
	expect(administrator.Allow(t.Context(), &there), "")
	expect(submit(moved), "stop it before you change it")
	expect(s.replicas[0].Propose(t.Context(), jobs.StopJob{Job: run}), "")
	expect(submit(func(s *config.Sites) { moved(s); s.Roster[0].Units++ }), "asked for something else")
	expect(submit(moved), "")
	if j, _ := s.replicas[0].View().Job(run); j.State != jobs.Queued || !strings.Contains(j.Config, there.Relay) {
		t.Errorf("the job is %s, with the config\n%s", j.State, j.Config)
	}
}
