package bus

import (
	"github.com/dploda/dploda/internal/network/certs"
)

// Local is the bus of a run on one machine, with an authority of its own that
// lives in memory and ends with the run.
type Local struct {
	*Server
	authority *certs.Authority
}

// StartLocal starts a server under a new identity; o.Identity must be nil.
func StartLocal(o Options) (*Local, error) {
	authority, err := certs.NewAuthority()
	if err != nil {
		return nil, err
	}
	if o.Identity, err = authority.Issue("coordinator", certs.Coordinator, "127.0.0.1"); err != nil {
		return nil, err
	}
	s, err := Start(o)
	if err != nil {
		return nil, err
	}
	return &Local{s, authority}, nil
}

// AddWorker makes an identity for a worker of this name, which may then connect
// in process and over TCP.
func (l *Local) AddWorker(name string) (Credentials, error) {
	id, err := l.authority.Issue(name, certs.Worker)
	if err != nil {
		return Credentials{}, err
	}
	if err := l.Admit(id.Peer); err != nil {
		return Credentials{}, err
	}
	return l.Credentials(id), nil
}
