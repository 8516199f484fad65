package certs

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"strings"
	"testing"
	"time"
)

// authority returns a root and its enroller.
func authority(t *testing.T) (root, enroller *Authority) {
	t.Helper()
	root, err := NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	enroller, err = root.Enroller()
	if err != nil {
		t.Fatal(err)
	}
	return root, enroller
}

func issue(t *testing.T, a *Authority, name string, role Role) *Identity {
	t.Helper()
	id, err := a.Issue(name, role, "localhost", "127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	return id
}

func TestExpires(t *testing.T) {
	root, err := NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	id, err := root.Issue("w1", Worker)
	if err != nil {
		t.Fatal(err)
	}
	expect := func(years int) {
		t.Helper()
		if until := id.Expires(); time.Until(until).Round(24*time.Hour) != time.Until(time.Now().AddDate(years, 0, 0)).Round(24*time.Hour) {
			t.Errorf("it expires at %v, not in %d years", until, years)
		}
	}
	expect(leafYears)
	old := *root.cert
	old.NotAfter = time.Now().AddDate(1, 0, 0)
	id.root = &old // the authority ends first
	expect(1)
}

func TestVerify(t *testing.T) {
	root, enroller := authority(t)
	other, _ := authority(t)
	c := issue(t, root, "c1", Coordinator)
	for _, id := range []*Identity{c, issue(t, root, "w1", Worker), issue(t, enroller, "w2", Worker), issue(t, root, "op", Operator)} {
		peer, err := c.Verify(id.Chain)
		if err != nil || peer.Name != id.Name || peer.Role != id.Role || !peer.Key.Equal(id.Key) {
			t.Errorf("%v is verified as %v, %v", id, peer, err)
		}
		if !peer.CheckSignature("test", []byte("m"), id.Sign("test", []byte("m"))) || peer.CheckSignature("other", []byte("m"), id.Sign("test", []byte("m"))) {
			t.Errorf("a signature of %v does not stand for its purpose alone", id)
		}
	}
	w := issue(t, enroller, "w2", Worker)
	refused := map[string][][]byte{
		"not of this cluster's authority": issue(t, other, "c1", Coordinator).Chain,
		"no certificate":                  nil,
		"cannot be read":                  {[]byte("garbage")},
	}
	for want, chain := range refused {
		if _, err := c.Verify(chain); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("verified: %v; want an error with %q", err, want)
		}
	}
	if _, err := c.Verify(w.Chain[:1]); err == nil {
		t.Error("a worker without its enroller is verified")
	}
	// A forged enroller: it signs a coordinator although it may not.
	enroller.chain, enroller.root = nil, enroller.cert
	forged := issue(t, enroller, "evil", Coordinator)
	if _, err := c.Verify([][]byte{forged.Chain[0], enroller.cert.Raw}); err == nil || !strings.Contains(err.Error(), "workers only") {
		t.Errorf("a coordinator of the enroller's: %v", err)
	}
	if _, err := c.verify(parse(t, c), time.Now().AddDate(leafYears, 0, 1)); err == nil || !strings.Contains(err.Error(), "expired") {
		t.Errorf("an expired certificate: %v", err)
	}
	if _, err := c.verify(parse(t, c), time.Now().Add(-time.Hour)); err == nil || !strings.Contains(err.Error(), "clock") {
		t.Errorf("a certificate of the future: %v", err)
	}
}

func TestTLS(t *testing.T) {
	root, _ := authority(t)
	c, w, op := issue(t, root, "c1", Coordinator), issue(t, root, "w1", Worker), issue(t, root, "op", Operator)
	for _, tc := range []struct {
		server *tls.Config
		client *tls.Config
		ok     bool
	}{
		{c.ServerTLS([]string{"x"}), w.ClientTLS([]string{"x"}, "c1", Coordinator), true},
		{c.ServerTLS([]string{"x"}, Worker), w.ClientTLS([]string{"x"}, "", Coordinator), true},
		{c.ServerTLS([]string{"x"}, Coordinator), w.ClientTLS([]string{"x"}, "", Coordinator), false},
		{w.ServerTLS([]string{"x"}), op.ClientTLS([]string{"x"}, "", Coordinator), false},
		{c.ServerTLS([]string{"x"}), w.ClientTLS([]string{"x"}, "c2", Coordinator), false},
		{c.ServerTLS([]string{"x"}), &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"x"}}, false},
	} {
		l, err := tls.Listen("tcp", "127.0.0.1:0", tc.server)
		if err != nil {
			t.Fatal(err)
		}
		done := make(chan error, 1)
		go func() {
			conn, err := l.Accept()
			if err == nil {
				err = conn.(*tls.Conn).Handshake()
				conn.Close()
			}
			done <- err
		}()
		conn, err := tls.DialWithDialer(&net.Dialer{Timeout: 5 * time.Second}, "tcp", l.Addr().String(), tc.client)
		if err == nil {
			conn.Close()
		}
		if err2 := <-done; err == nil {
			err = err2
		}
		l.Close()
		if (err == nil) != tc.ok {
			t.Errorf("a connection of %v: %v", tc, err)
		}
	}
}

func parse(t *testing.T, id *Identity) []*x509.Certificate {
	t.Helper()
	c, err := x509.ParseCertificate(id.Chain[0])
	if err != nil {
		t.Fatal(err)
	}
	return []*x509.Certificate{c}
}

// TestCertificatesOfOneLength: a certificate's length tells nothing but its
// name's. It travels beside sealed shares, whose lengths say nothing either.
func TestCertificatesOfOneLength(t *testing.T) {
	root, enroller := authority(t)
	for _, a := range []*Authority{root, enroller} {
		length := len(issue(t, a, "w", Worker).Chain[0])
		for range 32 {
			id := issue(t, a, "w", Worker)
			leaf, err := x509.ParseCertificate(id.Chain[0])
			if err != nil {
				t.Fatal(err)
			}
			// The length of the number, not only of what it gave this time: the
			// shorter ones are too rare to meet here.
			if leaf.SerialNumber.BitLen() != 127 || len(leaf.Raw) != length {
				t.Fatalf("a serial number of %d bits, a certificate of %d bytes beside %d", leaf.SerialNumber.BitLen(), len(leaf.Raw), length)
			}
		}
	}
}
