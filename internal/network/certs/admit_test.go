package certs

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// host is an authority's folder that invites.
type host struct {
	t   *testing.T
	dir string
}

func newHost(t *testing.T) host {
	t.Helper()
	h := host{t, filepath.Join(t.TempDir(), "authority")}
	if err := Init(h.dir, nil); err != nil {
		t.Fatal(err)
	}
	return h
}

// invite returns an invitation for an hour, as its bearer reads it.
func (h host) invite(role Role, uses int) Invitation {
	h.t.Helper()
	made, err := Invite(h.dir, role, uses, time.Now().Add(time.Hour))
	if err != nil {
		h.t.Fatal(err)
	}
	read, err := ParseInvitation(made.Reveal() + "\r\n")
	if err != nil {
		h.t.Fatal(err)
	}
	return read
}

func (h host) admit(q Application) (Admission, error) {
	return Admit(h.dir, q, time.Now(), func(name string) bool { return name == "busy" })
}

// join returns the folder and identity of a machine that was admitted.
func (h host) join(i Invitation, name string) (string, *Identity) {
	h.t.Helper()
	a, folder := i.Apply(name), filepath.Join(h.t.TempDir(), "node")
	answer, err := h.admit(a.Application)
	if err == nil {
		err = a.Save(folder, answer)
	}
	if err != nil {
		h.t.Fatal(err)
	}
	id, err := Load(folder)
	if err != nil {
		h.t.Fatal(err)
	}
	return folder, id
}

func wantRefusal(t *testing.T, err error, why string) {
	t.Helper()
	if !errors.As(err, new(Refusal)) || !strings.Contains(err.Error(), why) {
		t.Errorf("got %v, want a refusal with %q", err, why)
	}
}

func TestAnInvitedCoordinatorIsRevokedWithItsWorker(t *testing.T) {
	h := newHost(t)
	folder, coordinator := h.join(h.invite(Coordinator, 1), "m2")
	worker, err := IssueWorker(folder, "m2-worker")
	if err != nil {
		t.Fatal(err)
	}
	witness, other := h.join(h.invite(Worker, 1), "m3")
	for id, role := range map[*Identity]Role{coordinator: Coordinator, worker: Worker} {
		if p, err := other.Verify(id.Chain); err != nil || p.Role != role {
			t.Fatalf("%s is seen as a %s: %v", id, p.Role, err)
		}
	}
	for _, name := range []string{"m2", "m3"} {
		if _, err := Revoke(h.dir, name); err != nil {
			t.Fatal(err)
		}
	}
	crl, err := os.ReadFile(filepath.Join(h.dir, crlFile))
	if err := errors.Join(err, os.WriteFile(filepath.Join(witness, crlFile), crl, 0o644), os.WriteFile(filepath.Join(folder, crlFile), crl, 0o644)); err != nil {
		t.Fatal(err)
	}
	for _, pair := range [][2]*Identity{{other, coordinator}, {other, worker}, {worker, other}} {
		if _, err := pair[0].Verify(pair[1].Chain); !errors.Is(err, ErrRevoked) {
			t.Errorf("%s sees %s after its revocation: %v", pair[0], pair[1], err)
		}
	}
}

func TestAnInvitationEnds(t *testing.T) {
	h := newHost(t)
	i := h.invite(Coordinator, 2)
	_, err := Admit(h.dir, i.Apply("late").Application, time.Now().Add(61*time.Minute), nil)
	wantRefusal(t, err, "expired")

	first := i.Apply("m2").Application
	for range 3 { // an answer may be lost
		if _, err := h.admit(first); err != nil {
			t.Fatal(err)
		}
	}
	h.join(i, "m3")
	_, err = h.admit(i.Apply("m4").Application)
	wantRefusal(t, err, "used up")
	if _, nodes, err := Issues(h.dir); err != nil || len(nodes) != 2 {
		t.Errorf("the authority lists %v, %v", nodes, err)
	}

	if _, err := Revoke(h.dir, "m2"); err != nil {
		t.Fatal(err)
	}
	_, err = h.admit(first)
	wantRefusal(t, err, "was revoked")

	i = h.invite(Worker, 5)
	if err := Withdraw(h.dir); err != nil {
		t.Fatal(err)
	}
	_, err = h.admit(i.Apply("w").Application)
	wantRefusal(t, err, "withdrawn")
	_, err = h.admit(newHost(t).invite(Worker, 1).Apply("w").Application)
	wantRefusal(t, err, "unknown")
}

func TestATornUseCounts(t *testing.T) {
	h := newHost(t)
	i := h.invite(Worker, 2)
	path := invitationPath(h.dir, public(i.key))
	text, err := os.ReadFile(path)
	if err := errors.Join(err, os.WriteFile(path, append(text, "\n{\"applica"...), 0o600)); err != nil {
		t.Fatal(err)
	}
	h.join(i, "w1")
	_, err = h.admit(i.Apply("w2").Application)
	wantRefusal(t, err, "used up")
}

func TestAWorkersInvitationMakesNothingElse(t *testing.T) {
	h := newHost(t)
	text := h.invite(Worker, 9).Reveal()
	edited, err := ParseInvitation(strings.Replace(text, "dploda-worker-", "dploda-coordinator-", 1))
	if err != nil {
		t.Fatal(err)
	}
	_, err = h.admit(edited.Apply("m").Application)
	wantRefusal(t, err, "is for a worker, not for a coordinator")
	for _, edited.Role = range []Role{Operator, Broker, ""} {
		_, err = h.admit(edited.Apply("m").Application)
		wantRefusal(t, err, "not the application")
	}
	if _, err := Invite(h.dir, Operator, 1, time.Now()); err == nil {
		t.Error("an operator is invited")
	}
}

func TestAnInvitationReplacesNobody(t *testing.T) {
	h := newHost(t)
	i := h.invite(Worker, 9)
	for _, c := range [][2]string{{"m", "m"}, {"m", "m-2"}, {"m", "m-3"}, {"busy", "busy-2"}} {
		if _, id := h.join(i, c[0]); id.Name != c[1] {
			t.Errorf("%s is called %s, want %s", c[0], id.Name, c[1])
		}
	}
	for _, name := range []string{"", "..", "../x", invitationsFolder, strings.Repeat("n", MaxMachineName+1)} {
		_, err := h.admit(i.Apply(name).Application)
		wantRefusal(t, err, "cannot name")
	}
}

// A revoked coordinator passes the TLS of a machine that has no revocation list yet.
func TestWhoIsInTheMiddleGainsNothing(t *testing.T) {
	h := newHost(t)
	_, victim := h.join(h.invite(Coordinator, 1), "m2")
	before, err := os.ReadFile(filepath.Join(h.dir, crlFile))
	if _, failed := Revoke(h.dir, "m2"); err != nil || failed != nil {
		t.Fatal(err, failed)
	}
	i := h.invite(Coordinator, 9)
	a := i.Apply("m3")

	own := Invitation{Role: Coordinator, key: newKey()}.Apply("m3").Application
	own.Invitation, own.Signatures[0] = a.Invitation, a.Signatures[0]
	_, err = h.admit(own)
	wantRefusal(t, err, "not signed")

	// Even the token's bearer gets no certificate for another's key.
	borrowed := i.Apply("m4")
	borrowed.Keys[0] = victim.Key
	borrowed.Signatures[0] = (&Identity{key: i.key}).Sign(applying, borrowed.digest())
	borrowed.Signatures[2] = (&Identity{key: borrowed.keys[1]}).Sign(applying, borrowed.digest())
	_, err = h.admit(borrowed.Application)
	wantRefusal(t, err, "not signed")

	answer, err := h.admit(a.Application)
	if err != nil {
		t.Fatal(err)
	}
	foreign := newHost(t)
	if err := os.Mkdir(filepath.Join(foreign.dir, "m3"), 0o700); err != nil {
		t.Fatal(err)
	}
	ofAnother, err := certify(foreign.dir, "m3", a.Application)
	if err != nil {
		t.Fatal(err)
	}
	stale, otherEnroller := answer, answer
	stale.Grant.Revoked, otherEnroller.Enroller = before, ofAnother.Enroller
	folder := filepath.Join(t.TempDir(), "node")
	for what, changed := range map[string]Admission{"an old revocation list": stale, "another authority": ofAnother, "another enroller": otherEnroller, "nothing": {}} {
		if err := a.Save(folder, changed); err == nil {
			t.Fatalf("an answer with %s is taken", what)
		}
	}
	if err := a.Save(folder, answer); err != nil {
		t.Error(err)
	}
}

func TestSecretsOfJoiningStayWithTheirOwner(t *testing.T) {
	h := newHost(t)
	i := h.invite(Coordinator, 1)
	a := i.Apply("m2")
	if _, err := h.admit(a.Application); err != nil {
		t.Fatal(err)
	}
	if err := IssueTo(h.dir, filepath.Join(t.TempDir(), "node"), "m1", Coordinator); err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprintf("%v %+v %#v %x", i, a, a, i); got != "invitation applicant applicant invitation" {
		t.Errorf("printed: %s", got)
	}
	for _, sent := range append(append([][]byte{a.Invitation}, a.Keys...), a.Signatures...) {
		if bytes.Contains(sent, i.key.Seed()) {
			t.Error("the application holds the token's secret")
		}
	}
	err := filepath.WalkDir(h.dir, func(_ string, d fs.DirEntry, err error) error {
		if err == nil && strings.HasSuffix(d.Name(), ".key") && d.Name() != authorityKey {
			t.Errorf("the authority keeps a %s", d.Name())
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func FuzzParseInvitation(f *testing.F) {
	f.Add(Invitation{Worker, public(newKey()), newKey()}.Reveal())
	f.Add("dploda-coordinator-1.")
	f.Fuzz(func(t *testing.T, text string) {
		i, err := ParseInvitation(text)
		if err != nil {
			return
		}
		if again, err := ParseInvitation(i.Reveal()); err != nil || again.Role != i.Role || !again.key.Equal(i.key) || !again.Authority.Equal(i.Authority) {
			t.Errorf("it is read back as another: %v", err)
		}
	})
}

func FuzzApplication(f *testing.F) {
	text, _ := json.Marshal(Invitation{Role: Coordinator, key: newKey()}.Apply("m").Application)
	f.Add(text)
	f.Add([]byte(`{"role":"worker","keys":[null],"signatures":[null,null]}`))
	dir := f.TempDir() // which has invited nobody
	f.Fuzz(func(t *testing.T, text []byte) {
		var q Application
		if json.Unmarshal(text, &q) != nil {
			return
		}
		if _, err := Admit(dir, q, time.Now(), nil); !errors.As(err, new(Refusal)) {
			t.Errorf("got %v, want a refusal", err)
		}
	})
}
