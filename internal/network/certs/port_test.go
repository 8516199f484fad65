package certs

import (
	"crypto/tls"
	"net"
	"slices"
	"testing"
	"time"
)

// TestPortTLS holds who may speak which protocol of a port.
func TestPortTLS(t *testing.T) {
	root, enroller := authority(t)
	other, _ := authority(t)
	c, c2, w := issue(t, root, "c1", Coordinator), issue(t, root, "c2", Coordinator), issue(t, enroller, "w1", Worker)
	foreign := issue(t, other, "c9", Coordinator)
	server := c.PortTLS(Protocol{Name: "inner", Roles: []Role{Coordinator}}, Protocol{Name: "open", Anonymous: true}, Protocol{Name: "any"})
	nobody := func(protocols ...string) *tls.Config {
		return &tls.Config{InsecureSkipVerify: true, NextProtos: protocols}
	}
	for name, tc := range map[string]struct {
		server, client *tls.Config
		ok             bool
	}{
		"a coordinator speaks the inner protocol":   {server, c2.ClientTLS([]string{"inner"}, "c1", Coordinator), true},
		"a worker does not":                         {server, w.ClientTLS([]string{"inner"}, "c1", Coordinator), false},
		"nobody does not":                           {server, nobody("inner"), false},
		"a foreign coordinator does not":            {server, foreign.ClientTLS([]string{"inner"}, "", Coordinator), false},
		"nobody speaks the open one":                {server, nobody("open"), true},
		"a worker speaks the open one":              {server, w.ClientTLS([]string{"open"}, "c1", Coordinator), true},
		"a foreigner does not":                      {server, foreign.ClientTLS([]string{"open"}, "", Coordinator), false},
		"a worker speaks any":                       {server, w.ClientTLS([]string{"any"}, "c1", Coordinator), true},
		"nobody does not speak any":                 {server, nobody("any"), false},
		"no protocol":                               {server, nobody(), false},
		"an unknown protocol":                       {server, nobody("x"), false},
		"a pin":                                     {server, JoinTLS([]string{"open"}, c.AuthorityKey()), true},
		"the pin of another cluster":                {server, JoinTLS([]string{"open"}, foreign.AuthorityKey()), false},
		"the server is no coordinator":              {w.PortTLS(Protocol{Name: "open", Anonymous: true}), JoinTLS([]string{"open"}, c.AuthorityKey()), false},
		"a worker of the root's is no coordinator":  {issue(t, root, "w2", Worker).PortTLS(Protocol{Name: "open", Anonymous: true}), JoinTLS([]string{"open"}, c.AuthorityKey()), false},
		"a foreign leaf beside this cluster's root": {graft(foreign, c), JoinTLS([]string{"open"}, c.AuthorityKey()), false},
	} {
		if err := connect(t, tc.server, tc.client); (err == nil) != tc.ok {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// graft is a server with the certificate of one cluster and the root of another.
func graft(leaf, root *Identity) *tls.Config {
	c := leaf.PortTLS(Protocol{Name: "open", Anonymous: true})
	c.Certificates[0].Certificate = append(slices.Clone(leaf.Chain), root.root.Raw)
	return c
}

// connect returns the first error of the two sides.
func connect(t *testing.T, server, client *tls.Config) error {
	t.Helper()
	l, err := tls.Listen("tcp", "127.0.0.1:0", server)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	done := make(chan error, 1)
	go func() {
		conn, err := l.Accept()
		if err == nil {
			err = conn.(*tls.Conn).Handshake()
			conn.Close()
		}
		done <- err
	}()
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: 5 * time.Second}, "tcp", l.Addr().String(), client)
	if err == nil {
		conn.Close()
	}
	if err2 := <-done; err == nil {
		err = err2
	}
	return err
}
