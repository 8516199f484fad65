package certs

import (
	"crypto/tls"
	"fmt"
	"slices"
	"time"
)

// ServerTLS is TLS 1.3 with a certificate of this cluster on both sides. protocols lists what the server speaks (ALPN).
// roles lists who may connect; none given means every role.
func (id *Identity) ServerTLS(protocols []string, roles ...Role) *tls.Config {
	c := id.config(protocols, roles)
	c.ClientAuth = tls.RequireAnyClientCert
	return c
}

// ClientTLS is the other side. A node is known by its certificate, not by its
// host name: name and role of the server are checked, name only if it is given.
func (id *Identity) ClientTLS(protocols []string, name string, roles ...Role) *tls.Config {
	c := id.config(protocols, roles)
	roleChecked := c.VerifyConnection
	c.VerifyConnection = func(s tls.ConnectionState) error {
		if err := roleChecked(s); err != nil {
			return err
		}
		if peer, err := id.ConnectionPeer(s); err != nil || name != "" && peer.Name != name {
			return fmt.Errorf("%s %s answered where %s was expected", peer.Role, peer.Name, name)
		}
		return nil
	}
	return c
}

func (id *Identity) config(protocols []string, roles []Role) *tls.Config {
	return &tls.Config{
		MinVersion:   tls.VersionTLS13,
		NextProtos:   protocols,
		Certificates: []tls.Certificate{{Certificate: id.Chain, PrivateKey: id.key}},
		// Names are checked below, by what the certificate says of role and cluster.
		InsecureSkipVerify:     true,
		SessionTicketsDisabled: true, // else a revoked certificate could come back
		VerifyConnection: func(s tls.ConnectionState) error {
			peer, err := id.ConnectionPeer(s)
			if err == nil && len(roles) > 0 && !slices.Contains(roles, peer.Certified()) {
				err = fmt.Errorf("%s %s may not connect here", peer.Certified(), peer.Name)
			}
			return err
		},
	}
}

// ConnectionPeer is who is at the other end of a connection.
func (id *Identity) ConnectionPeer(s tls.ConnectionState) (Peer, error) {
	return id.verify(s.PeerCertificates, time.Now())
}
