package certs

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// ServerName is by what programs that are not dploda's know a coordinator, whatever its
// address is. dploda's own read the role in a certificate; others compare a DNS name, and this
// one stands in no certificate but a coordinator's. Nothing resolves it.
const ServerName = "coordinator.dploda.internal"

// namesCoordinator reports whether an ordinary client would take who has these DNS names, which
// may hold a wildcard, for a coordinator.
func namesCoordinator(names []string) bool {
	return (&x509.Certificate{DNSNames: names}).VerifyHostname(ServerName) == nil
}

// withServerName is the hosts that a certificate gets.
func withServerName(role Role, hosts []string) ([]string, error) {
	switch {
	case role == Coordinator && !namesCoordinator(hosts):
		return append(slices.Clone(hosts), ServerName), nil
	case role != Coordinator && namesCoordinator(hosts):
		return nil, fmt.Errorf("%s is the name of coordinators; a %s may not have it", ServerName, role)
	}
	return hosts, nil
}

// AnswerByName makes the server c of a coordinator show a certificate with ServerName to who
// asks for that name: its own if that holds it. For a stored certificate without the name, one that
// the enroller signs stands in.
func (id *Identity) AnswerByName(c *tls.Config, enroller *Authority) error {
	leaf, err := x509.ParseCertificate(id.Chain[0])
	if err != nil || namesCoordinator(leaf.DNSNames) {
		return err
	}
	if enroller == nil {
		return errors.New("its certificate lacks that name, and it has no enroller")
	}
	// Without a node's URI it is worth nothing among dploda's nodes.
	cert, err := sign(&x509.Certificate{
		Subject: pkix.Name{CommonName: ServerName}, NotBefore: time.Now().Add(-backdate), NotAfter: leaf.NotAfter,
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}, DNSNames: []string{ServerName},
	}, enroller.cert, id.Key, enroller.key)
	if err != nil {
		return err
	}
	named := &tls.Certificate{Certificate: append([][]byte{cert.Raw}, enroller.chain...), PrivateKey: id.key}
	c.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		if strings.EqualFold(hello.ServerName, ServerName) {
			return named, nil
		}
		return nil, nil // the identity's own
	}
	return nil
}
