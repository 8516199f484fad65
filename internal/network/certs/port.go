package certs

import (
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
)

// Protocol is one of those that a port speaks (ALPN), with who may speak it.
type Protocol struct {
	Name      string
	Roles     []Role // none means every role
	Anonymous bool   // also who has no certificate yet
	Unnamed   bool   // also who names no protocol
}

// PortTLS is the server side of a port that speaks several protocols.
func (id *Identity) PortTLS(protocols ...Protocol) *tls.Config {
	names := make([]string, len(protocols))
	for i, p := range protocols {
		names[i] = p.Name
	}
	c := id.config(names, nil)
	c.ClientAuth = tls.RequestClientCert
	c.VerifyConnection = func(s tls.ConnectionState) error {
		i := slices.IndexFunc(protocols, func(p Protocol) bool {
			return p.Name == s.NegotiatedProtocol || p.Unnamed && s.NegotiatedProtocol == ""
		})
		if i < 0 {
			return errors.New("a connection names none of the protocols that are spoken here")
		}
		if len(s.PeerCertificates) == 0 && protocols[i].Anonymous {
			return nil
		}
		peer, err := id.ConnectionPeer(s)
		if roles := protocols[i].Roles; err == nil && len(roles) > 0 && !slices.Contains(roles, peer.Certified()) {
			err = fmt.Errorf("%s %s may not speak %s here", peer.Role, peer.Name, protocols[i].Name)
		}
		return err
	}
	return c
}
