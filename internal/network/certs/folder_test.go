package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// site makes an authority's folder with a coordinator, a worker and an operator.
func site(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "site")
	err := Init(dir, []Node{{"c1", Coordinator, []string{"localhost"}}, {"w1", Worker, nil}, {"op", Operator, nil}})
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func load(t *testing.T, dir string) *Identity {
	t.Helper()
	id, err := Load(dir)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

func copyFile(t *testing.T, from, to string) {
	t.Helper()
	b, err := os.ReadFile(from)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(to, b, 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestFolders(t *testing.T) {
	dir := site(t)
	c, w := load(t, filepath.Join(dir, "c1")), load(t, filepath.Join(dir, "w1"))
	if peer, err := c.Verify(w.Chain); err != nil || peer.Name != "w1" || peer.Role != Worker {
		t.Errorf("the worker is %v, %v", peer, err)
	}
	for _, key := range []string{authorityKey, "c1/" + nodeKey, "c1/" + enrollerKey, "w1/" + nodeKey} {
		if info, err := os.Stat(filepath.Join(dir, key)); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v, %v", key, info, err)
		}
	}
	if _, err := os.Stat(filepath.Join(dir, "w1", enrollerKey)); err == nil {
		t.Error("a worker got the enroller's key")
	}
	for _, id := range []*Identity{c, w} {
		text, err := id.Marshal()
		if err != nil {
			t.Fatal(err)
		}
		if got, err := Unmarshal(text); err != nil || got.Name != id.Name || string(got.Seed()) != string(id.Seed()) {
			t.Errorf("%v came back as %v, %v", id, got, err)
		}
	}
	if err := Init(dir, nil); err == nil || !strings.Contains(err.Error(), "nothing is overwritten") {
		t.Errorf("a second init: %v", err)
	}
	if err := IssueInto(dir, Node{Name: "w1", Role: Worker}); err == nil || !strings.Contains(err.Error(), "nothing is overwritten") {
		t.Errorf("a second w1: %v", err)
	}
	if err := IssueInto(dir, Node{Name: "x", Role: "king"}); err == nil || !strings.Contains(err.Error(), "is no role") {
		t.Errorf("an unknown role: %v", err)
	}
}

// TestBadFoldersAreOneSentence: each names the file.
func TestBadFoldersAreOneSentence(t *testing.T) {
	for _, tc := range []struct {
		want  string
		spoil func(t *testing.T, dir, other string)
	}{
		{"node.crt is missing", func(t *testing.T, dir, _ string) { os.Remove(filepath.Join(dir, nodeCert)) }},
		{"node.key is missing", func(t *testing.T, dir, _ string) { os.Remove(filepath.Join(dir, nodeKey)) }},
		{"authority.crt is missing", func(t *testing.T, dir, _ string) { os.Remove(filepath.Join(dir, authorityCert)) }},
		{"crl.pem", func(t *testing.T, dir, _ string) { os.Remove(filepath.Join(dir, crlFile)) }},
		{"can be read by others (mode 0640)", func(t *testing.T, dir, _ string) { os.Chmod(filepath.Join(dir, nodeKey), 0o640) }},
		{"the key is not that of the certificate of worker w1", func(t *testing.T, dir, other string) {
			copyFile(t, filepath.Join(dir, "../c1", nodeKey), filepath.Join(dir, nodeKey))
		}},
		{"are of different clusters", func(t *testing.T, dir, other string) {
			copyFile(t, filepath.Join(other, authorityCert), filepath.Join(dir, authorityCert))
			copyFile(t, filepath.Join(other, crlFile), filepath.Join(dir, crlFile))
		}},
		{"this cluster's authority did not sign it", func(t *testing.T, dir, other string) {
			copyFile(t, filepath.Join(other, crlFile), filepath.Join(dir, crlFile))
		}},
		{"it is damaged", func(t *testing.T, dir, _ string) { os.WriteFile(filepath.Join(dir, crlFile), []byte("x"), 0o600) }},
		{"there is no private key in PEM form", func(t *testing.T, dir, _ string) { os.WriteFile(filepath.Join(dir, nodeKey), []byte("SECRET"), 0o600) }},
		{"there is no certificate in PEM form", func(t *testing.T, dir, _ string) { os.WriteFile(filepath.Join(dir, nodeCert), nil, 0o600) }},
	} {
		dir, other := filepath.Join(site(t), "w1"), site(t)
		tc.spoil(t, dir, other)
		_, err := Load(dir)
		if err == nil || !strings.Contains(err.Error(), tc.want) || strings.Contains(err.Error(), "\n") || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("got %v, want %q", err, tc.want)
		}
	}
}

// TestRevocation: a list is taken up when its file changes, and one that cannot
// be trusted refuses everybody.
func TestRevocation(t *testing.T) {
	dir := site(t)
	c, w := load(t, filepath.Join(dir, "c1")), load(t, filepath.Join(dir, "w1"))
	list := filepath.Join(dir, "c1", crlFile)
	old, err := os.ReadFile(list)
	if err != nil {
		t.Fatal(err)
	}
	verify := func(want string) {
		t.Helper()
		_, err := c.Verify(w.Chain)
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("verified with %v, want %q", err, want)
		}
	}
	verify("")
	if _, err := Revoke(dir, "nobody"); err == nil || !strings.Contains(err.Error(), "nobody/node.crt is missing") {
		t.Errorf("nobody: %v", err)
	}
	if peer, err := Revoke(dir, "w1"); err != nil || peer.Name != "w1" {
		t.Fatal(peer, err)
	}
	if _, err := Revoke(dir, "w1"); err == nil || !strings.Contains(err.Error(), "revoked already") {
		t.Errorf("twice: %v", err)
	}
	verify("") // until the list is copied
	copyFile(t, filepath.Join(dir, crlFile), list)
	verify("was revoked")
	if err := os.WriteFile(list, old, 0o600); err != nil {
		t.Fatal(err)
	}
	verify("older than the one before")
	if err := os.WriteFile(list, []byte("garbage"), 0o600); err != nil {
		t.Fatal(err)
	}
	verify("it is damaged")
	if err := os.Remove(list); err != nil {
		t.Fatal(err)
	}
	verify("cannot be read")
	copyFile(t, filepath.Join(dir, crlFile), list)
	verify("was revoked")
	if _, err := c.Verify(c.Chain); err != nil {
		t.Errorf("another is refused, too: %v", err)
	}
	if _, nodes, err := Issues(dir); err != nil || len(nodes) != 3 || !nodes[2].Revoked || nodes[0].Revoked {
		t.Errorf("the folder shows %v, %v", nodes, err)
	}
	copyFile(t, filepath.Join(dir, crlFile), filepath.Join(dir, "w1", crlFile))
	if _, err := Load(filepath.Join(dir, "w1")); err == nil || !strings.Contains(err.Error(), "was revoked") {
		t.Errorf("a revoked worker loads: %v", err)
	}
}

// TestARevokedCoordinatorEnrolsNobody: with a coordinator its enroller is revoked, also
// in a folder of an earlier version, where all coordinators share one, and c2 was
// revoked without it.
func TestARevokedCoordinatorEnrolsNobody(t *testing.T) {
	for _, shared := range []bool{false, true} {
		dir := site(t)
		if err := IssueInto(dir, Node{Name: "c2", Role: Coordinator}); err != nil {
			t.Fatal(err)
		}
		if shared {
			for _, name := range []string{enrollerCert, enrollerKey} {
				copyFile(t, filepath.Join(dir, "c2", name), filepath.Join(dir, "c1", name))
			}
			root, err := loadAuthority(dir)
			if err != nil {
				t.Fatal(err)
			}
			c2 := parse(t, load(t, filepath.Join(dir, "c2")))[0]
			crl, err := root.newCRL([]x509.RevocationListEntry{{SerialNumber: c2.SerialNumber, RevocationTime: time.Now()}}, big.NewInt(2))
			if err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(dir, crlFile), crl, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		var enrollers []*Authority
		for _, name := range []string{"c1", "c2"} {
			a, err := LoadEnroller(filepath.Join(dir, name))
			if err != nil {
				t.Fatal(err)
			}
			enrollers = append(enrollers, a)
		}
		c1, friend, thief := load(t, filepath.Join(dir, "c1")), issue(t, enrollers[0], "w2", Worker), issue(t, enrollers[1], "w1", Worker)
		if _, err := c1.Verify(thief.Chain); err != nil {
			t.Fatal(err)
		}
		if peer, err := Revoke(dir, "c2"); err != nil || peer.Name != "c2" {
			t.Fatal(peer, err)
		}
		copyFile(t, filepath.Join(dir, crlFile), filepath.Join(dir, "c1", crlFile))
		if _, err := c1.Verify(thief.Chain); !errors.Is(err, ErrRevoked) || !strings.Contains(err.Error(), "'dploda token create --name w1'") {
			t.Errorf("a worker that the revoked coordinator signed: %v", err)
		}
		if _, err := c1.Verify(friend.Chain); errors.Is(err, ErrRevoked) != shared {
			t.Errorf("a worker of the other coordinator's, one enroller for both %v: %v", shared, err)
		}
		if _, err := enrollers[0].Admit(thief.Key, "w3"); errors.Is(err, ErrRevoked) != shared {
			t.Errorf("the other coordinator admits a worker, one enroller for both %v: %v", shared, err)
		}
		if _, err := Revoke(dir, "c2"); err == nil || !strings.Contains(err.Error(), "revoked already") {
			t.Errorf("twice: %v", err)
		}
	}
}

func TestExpiredListRefuses(t *testing.T) {
	root, _ := authority(t)
	root.cert.NotAfter = time.Now().Add(-time.Second) // of the list, too
	text, err := root.newCRL(nil, big.NewInt(1))
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), crlFile)
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := (&list{path: path, root: root.root}).read(); err == nil || !strings.Contains(err.Error(), "it expired") {
		t.Errorf("an expired list: %v", err)
	}
}

// TestJoining takes a worker from a key to a folder that loads, over TLS.
func TestJoining(t *testing.T) {
	dir := site(t)
	c := load(t, filepath.Join(dir, "c1"))
	enroller, err := LoadEnroller(filepath.Join(dir, "c1"))
	if err != nil {
		t.Fatal(err)
	}
	candidate := NewCandidate()
	if s := fmt.Sprintf("%v %+v %#v %x", candidate, candidate, candidate, candidate); s != "candidate candidate candidate candidate" {
		t.Errorf("a candidate prints %s", s)
	}
	grant, err := enroller.Admit(candidate.Key(), "w9")
	if err != nil {
		t.Fatal(err)
	}
	id, err := candidate.Accept(grant, c.AuthorityKey())
	if err != nil {
		t.Fatal(err)
	}
	folder := filepath.Join(t.TempDir(), "w9")
	if err := id.Save(folder, grant.Revoked); err != nil {
		t.Fatal(err)
	}
	if peer, err := c.Verify(load(t, folder).Chain); err != nil || peer.Name != "w9" || peer.Role != Worker {
		t.Errorf("the newcomer is %v, %v", peer, err)
	}
	if _, err := Revoke(dir, filepath.Join(folder, nodeCert)); err != nil {
		t.Errorf("a newcomer cannot be revoked: %v", err)
	}
	// It asks again a coordinator that has the old list.
	again, err := enroller.Admit(candidate.Key(), "w9")
	if err != nil {
		t.Fatal(err)
	}
	copyFile(t, filepath.Join(dir, crlFile), filepath.Join(dir, "c1", crlFile))
	if _, err := c.Verify(again.Chain); !errors.Is(err, ErrRevoked) {
		t.Errorf("a revoked newcomer's second certificate: %v", err)
	}
	if _, err := enroller.Admit(candidate.Key(), "w9"); !errors.Is(err, ErrRevoked) {
		t.Errorf("a revoked newcomer is admitted: %v", err)
	}
	// Refusals.
	other := load(t, filepath.Join(site(t), "c1"))
	if _, err := candidate.Accept(grant, other.AuthorityKey()); err == nil || !strings.Contains(err.Error(), "the token names") {
		t.Errorf("another authority's grant: %v", err)
	}
	second := NewCandidate()
	if _, err := second.Accept(grant, c.AuthorityKey()); err == nil || !strings.Contains(err.Error(), "not that of the certificate") {
		t.Errorf("another's grant: %v", err)
	}
	if _, err := enroller.Admit([]byte("short"), "w9"); err == nil {
		t.Error("no key was certified")
	}
	if _, err := LoadEnroller(filepath.Join(dir, "w1")); err == nil || !strings.Contains(err.Error(), "enroller.crt is missing") {
		t.Errorf("a worker's enroller: %v", err)
	}
	for server, want := range map[*Identity]string{c: "", other: "not of the authority that the token names", load(t, filepath.Join(dir, "op")): "where a coordinator was expected"} {
		config := server.ServerTLS([]string{"x"})
		config.ClientAuth, config.VerifyConnection = tls.NoClientCert, nil
		if err := handshake(t, config, JoinTLS([]string{"x"}, c.AuthorityKey())); want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("joining at %v of %s: %v, want %q", server, server.Cluster, err, want)
		}
	}
}

// handshake returns the client's error.
func handshake(t *testing.T, server, client *tls.Config) error {
	t.Helper()
	l, err := tls.Listen("tcp", "127.0.0.1:0", server)
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		if conn, err := l.Accept(); err == nil {
			_ = conn.(*tls.Conn).Handshake()
			conn.Close()
		}
	}()
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: 5 * time.Second}, "tcp", l.Addr().String(), client)
	if err == nil {
		conn.Close()
	}
	<-done
	l.Close()
	return err
}

// FuzzUnmarshal and FuzzParseCRL: whatever the bytes, an error or a sound value.
func FuzzUnmarshal(f *testing.F) {
	root, err := NewAuthority()
	if err != nil {
		f.Fatal(err)
	}
	id, err := root.Issue("w", Worker)
	if err != nil {
		f.Fatal(err)
	}
	text, err := id.Marshal()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(text)
	f.Add(text[:len(text)/2])
	f.Fuzz(func(t *testing.T, b []byte) {
		if id, err := Unmarshal(b); err == nil {
			if _, err := id.Verify(id.Chain); err != nil || !id.CheckSignature("p", nil, id.Sign("p", nil)) {
				t.Errorf("an unsound identity: %v", err)
			}
		}
	})
}

func FuzzParseCRL(f *testing.F) {
	root, err := NewAuthority()
	if err != nil {
		f.Fatal(err)
	}
	text, err := root.newCRL(nil, big.NewInt(7))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(text)
	f.Fuzz(func(t *testing.T, b []byte) {
		if crl, err := parseCRL(b, root.root); err == nil && crl.Number.Int64() != 7 {
			t.Error("a list that nobody signed")
		}
	})
}
