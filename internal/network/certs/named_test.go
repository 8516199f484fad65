package certs

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"net/url"
	"strings"
	"testing"
	"time"
)

// earlier is a coordinator whose certificate is as the first release made them.
func earlier(t *testing.T, root *Authority, name string, hosts ...string) *Identity {
	t.Helper()
	id := issue(t, root, name, Coordinator)
	cert, err := sign(&x509.Certificate{
		Subject: pkix.Name{CommonName: "coordinator " + name}, NotBefore: time.Now().Add(-backdate), NotAfter: time.Now().AddDate(leafYears, 0, 0),
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth},
		URIs:        []*url.URL{nameURI(root.Cluster, Coordinator, name)}, DNSNames: hosts,
	}, root.cert, id.Key, root.key)
	if err != nil {
		t.Fatal(err)
	}
	id.Chain = [][]byte{cert.Raw}
	return id
}

// TestOrdinaryClientsKnowCoordinators: who checks a DNS name, and knows nothing of what dploda
// writes into certificates, takes every coordinator and nobody else.
func TestOrdinaryClientsKnowCoordinators(t *testing.T) {
	root, enroller := authority(t)
	other, _ := authority(t)
	operator := issue(t, root, "ana", Operator)
	ordinary := func(name string, protocols ...string) *tls.Config {
		c := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: name, NextProtos: protocols,
			Certificates: []tls.Certificate{{Certificate: operator.Chain, PrivateKey: operator.key}}}
		c.RootCAs.AddCert(root.root)
		return c
	}
	server := func(id *Identity, enroller *Authority) *tls.Config {
		c := id.PortTLS(Protocol{Name: "inner", Roles: []Role{Coordinator}}, Protocol{Name: "http/1.1", Anonymous: true, Unnamed: true})
		if err := id.AnswerByName(c, enroller); (err != nil) != (enroller == nil) {
			t.Errorf("%v: %v", id, err)
		}
		return c
	}
	c1, old := issue(t, root, "c1", Coordinator), earlier(t, root, "c2", "c2.example.org")
	for name, tc := range map[string]struct {
		server, client *tls.Config
		ok             bool
	}{
		"a coordinator":                     {server(c1, enroller), ordinary(ServerName, "http/1.1"), true},
		"without a protocol":                {server(c1, enroller), ordinary(ServerName), true},
		"with HTTP/2 alone":                 {server(c1, enroller), ordinary(ServerName, "h2"), false},
		"with the coordinators' protocol":   {server(c1, enroller), ordinary(ServerName, "inner"), false},
		"an earlier one":                    {server(old, enroller), ordinary(ServerName), true},
		"an earlier one by its host":        {server(old, enroller), ordinary("c2.example.org"), true},
		"an earlier one by another's host":  {server(old, enroller), ordinary("c1.example.org"), false},
		"an earlier one without enroller":   {server(old, nil), ordinary(ServerName), false},
		"dploda's client at an earlier one": {server(old, enroller), operator.ClientTLS([]string{"http/1.1"}, "c2", Coordinator), true},
		"a worker":                          {server(issue(t, enroller, "w1", Worker), nil), ordinary(ServerName), false},
		"another cluster's":                 {server(issue(t, other, "c1", Coordinator), enroller), ordinary(ServerName), false},
	} {
		if err := connect(t, tc.server, tc.client); (err == nil) != tc.ok {
			t.Errorf("%s: %v", name, err)
		}
	}
	// What stands in is no node's certificate: nobody becomes a coordinator by it.
	c := server(old, enroller)
	named, err := c.GetCertificate(&tls.ClientHelloInfo{ServerName: ServerName})
	if err != nil {
		t.Fatal(err)
	}
	if peer, err := c1.Verify(named.Certificate); err == nil {
		t.Errorf("it makes its owner %s %s", peer.Role, peer.Name)
	}
}

func TestServerNameIsForCoordinators(t *testing.T) {
	root, _ := authority(t)
	for _, host := range []string{ServerName, "*.dploda.internal", strings.ToUpper(ServerName)} {
		if _, err := root.Issue("w1", Worker, "w1.example.org", host); err == nil {
			t.Errorf("a worker is called %s", host)
		}
		if _, err := root.Issue("c1", Coordinator, host); err != nil {
			t.Error(err)
		}
	}
}
