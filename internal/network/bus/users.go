package bus

import (
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nkeys"

	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/wire"
)

// userKey is an identity's key as a NATS user's.
func userKey(id *certs.Identity) (nkeys.KeyPair, error) {
	return nkeys.FromRawSeed(nkeys.PrefixByteUser, id.Seed())
}

// publicKey is how NATS writes the key.
func publicKey(key ed25519.PublicKey) string {
	b, err := nkeys.Encode(nkeys.PrefixByteUser, key)
	if err != nil {
		return "" // no key of 32 bytes; it matches none
	}
	return string(b)
}

// users is who may connect. It is the server's authenticator: a client over TLS
// is who its certificate says, one in process whom Admit was told of. Both must
// sign the connection's nonce with their key.
type users struct {
	run      string
	identity *certs.Identity
	account  *server.Account // of the run
	events   *server.Account // the server's own
	system   string          // public nkey of the user that hears the server's events
	log      *slog.Logger

	mu        sync.Mutex
	admitted  map[string]certs.Peer // by public nkey
	forbidden map[string]bool       // workers that were shut out
	keys      map[string]string     // public nkeys of workers of which only one key may connect, by name
}

// admit takes in a peer that will connect in process.
func (u *users) admit(p certs.Peer) error {
	if !wire.ValidName(p.Name) {
		return fmt.Errorf("name %q: use 1 to %d letters, digits, '-' or '_'", p.Name, wire.MaxName)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	for key, known := range u.admitted {
		if known.Name == p.Name && known.Role == p.Role && key != publicKey(p.Key) {
			return fmt.Errorf("%s name %q is taken", p.Role, p.Name)
		}
	}
	u.admitted[publicKey(p.Key)] = p
	return nil
}

func (u *users) forbid(worker string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.forbidden[worker] = true
}

func (u *users) allow(worker string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	delete(u.forbidden, worker)
}

// shutOut is why a peer may not connect.
func (u *users) shutOut(p certs.Peer) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	if p.Role != certs.Worker {
		return nil
	}
	if u.forbidden[p.Name] {
		return fmt.Errorf("worker %s was shut out of the message bus", p.Name)
	}
	if key, only := u.keys[p.Name]; only && key != publicKey(p.Key) {
		return fmt.Errorf("worker %s joined by a token with another key, and this one is no longer valid", p.Name)
	}
	return nil
}

// only lets these workers in with these keys alone.
func (u *users) only(keys map[string]ed25519.PublicKey) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.keys = map[string]string{}
	for name, key := range keys {
		u.keys[name] = publicKey(key)
	}
}

func (u *users) knows(p certs.Peer) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	_, ok := u.admitted[publicKey(p.Key)]
	return ok
}

// Check implements server.Authentication.
func (u *users) Check(c server.ClientAuthentication) bool {
	user, err := u.check(c)
	if err != nil {
		u.log.Warn("message bus: a connection was refused", "from", c.RemoteAddress(), "error", err)
		return false
	}
	c.RegisterUser(user)
	return true
}

func (u *users) check(c server.ClientAuthentication) (*server.User, error) {
	o := c.GetOpts()
	if o.Nkey == "" {
		return nil, errors.New("it showed no key")
	}
	sig, err := base64.RawURLEncoding.DecodeString(o.Sig)
	if err != nil {
		return nil, errors.New("its signature cannot be read")
	}
	public, err := nkeys.FromPublicKey(o.Nkey)
	if err != nil || public.Verify(c.GetNonce(), sig) != nil {
		return nil, errors.New("its signature is not of the key that it showed")
	}
	if o.Nkey == u.system {
		return &server.User{Account: u.events, Permissions: hearOnly(disconnects)}, nil
	}
	peer, err := u.peer(c, o.Nkey)
	if err != nil {
		return nil, err
	}
	// The server's events tell the name of a connection. That it begins with its
	// owner's makes them tell the owner, to other servers of a cluster, too.
	if owner, _, ok := splitName(o.Name); !ok || owner != label(peer) {
		return nil, fmt.Errorf("%s %s gave its connection the name of another", peer.Role, peer.Name)
	}
	if err := u.shutOut(peer); err != nil {
		return nil, err
	}
	permissions, err := u.permissions(peer)
	if err != nil {
		return nil, err
	}
	return &server.User{Account: u.account, Permissions: permissions}, nil
}

// peer is who a client is.
func (u *users) peer(c server.ClientAuthentication, key string) (certs.Peer, error) {
	if state := c.GetTLSConnectionState(); state != nil {
		peer, err := u.identity.ConnectionPeer(*state)
		if err == nil && publicKey(peer.Key) != key {
			err = fmt.Errorf("%s %s signed with another key than its certificate's", peer.Role, peer.Name)
		}
		return peer, err
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	peer, ok := u.admitted[key]
	if !ok {
		return certs.Peer{}, errors.New("its key is unknown")
	}
	return peer, nil
}

// permissions are what a peer may publish and hear; nil allows all.
func (u *users) permissions(p certs.Peer) (*server.Permissions, error) {
	switch p.Role {
	case certs.Coordinator:
		return nil, nil
	case certs.Worker:
		publishes, subscribes := subjectsOf(p, u.run)
		return &server.Permissions{
			Publish:   &server.SubjectPermission{Allow: publishes},
			Subscribe: &server.SubjectPermission{Allow: subscribes},
		}, nil
	}
	return nil, fmt.Errorf("%s %s has nothing to do on the message bus", p.Role, p.Name)
}

// subjectsOf returns the subjects that a worker may use. A sampling-only worker has no ring and hears no broadcast.
func subjectsOf(worker certs.Peer, run string) (publishes, subscribes []string) {
	s, name := wire.Subjects{Run: run}, worker.Name
	if worker.SamplingOnly {
		return []string{s.Up(name, "*"), s.Beat(name, "*")}, []string{s.Down(name, "*")}
	}
	return s.Publishes(name), s.Subscribes(name)
}

func hearOnly(subject string) *server.Permissions {
	return &server.Permissions{
		Publish:   &server.SubjectPermission{Deny: []string{">"}},
		Subscribe: &server.SubjectPermission{Allow: []string{subject}},
	}
}

// label is the first word of the name of a peer's connections.
func label(p certs.Peer) string { return string(p.Role) + "." + p.Name }

// splitName takes a connection's name apart.
func splitName(s string) (owner, name string, ok bool) { return strings.Cut(s, " ") }

// Admit lets a peer connect in process; over TCP its certificate is enough.
func (s *embedded) Admit(p certs.Peer) error { return s.users.admit(p) }

// Credentials are what a worker needs to connect to this server.
func (s *embedded) Credentials(worker *certs.Identity) Credentials {
	c := Credentials{Run: s.run, Identity: worker}
	if url := s.URL(); url != "" {
		c.URLs = []string{url}
	}
	return c
}
