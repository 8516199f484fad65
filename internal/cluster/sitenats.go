package cluster

import (
	"crypto/ed25519"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"sync"

	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/wire"
)

// siteNATS is the site's own NATS servers as a bus.Managed. They know nothing of evictions, so the
// leader keeps evicted workers out of its fleet instead.
type siteNATS struct {
	*bus.External
	recheck func() // has the fleet drop the workers that are refused by now

	mu   sync.Mutex
	out  map[string]bool
	keys map[string]ed25519.PublicKey
}

func openSiteNATS(id *certs.Identity, urls []string, recheck func(), log *slog.Logger) (*siteNATS, error) {
	e, err := bus.NewExternal(id.Cluster, urls, id)
	if err != nil {
		return nil, err
	}
	if err := e.Probe(); err != nil {
		return nil, fmt.Errorf("--nats: %w", err)
	}
	if err := e.Open(); err != nil {
		return nil, fmt.Errorf("--nats: %w", err)
	}
	log.Info("the message bus is the site's own NATS: a worker's death is noticed by its heartbeats alone",
		"urls", urls)
	return &siteNATS{External: e, recheck: recheck, out: map[string]bool{}}, nil
}

func (s *siteNATS) ShutOut(worker string) error {
	s.set(worker, true)
	s.recheck()
	return nil
}

func (s *siteNATS) LetIn(worker string) error {
	s.set(worker, false)
	return nil
}

func (s *siteNATS) set(worker string, out bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.out[worker] = out
}

const evicted = "it was evicted; let it in again with 'dploda workers readmit'"

func (s *siteNATS) Refused(worker certs.Peer) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.out[worker.Name] {
		return fmt.Errorf("worker %s may not join: %s", worker.Name, evicted)
	}
	if key := s.keys[worker.Name]; key != nil && !key.Equal(worker.Key) {
		return fmt.Errorf("worker %s may not join with this key: its name was given to another one", worker.Name)
	}
	return nil
}

func (s *siteNATS) Only(keys map[string]ed25519.PublicKey) {
	s.mu.Lock()
	s.keys = keys
	s.mu.Unlock()
	s.recheck()
}

// SendAway does nothing: workers and coordinators use the same servers.
func (s *siteNATS) SendAway() {}

// Resumed returns false: the site's servers do not tell.
func (s *siteNATS) Resumed() bool { return false }

// natsHost checks the URLs of --nats and returns the first one's HOST:PORT.
func natsHost(urls []string) (first string, err error) {
	for _, text := range urls {
		u, err := url.Parse(text)
		if err != nil || u.Scheme != "tls" && u.Scheme != "nats" || u.User != nil ||
			u.Path != "" || !wire.ValidAddress(u.Host) {
			return "", fmt.Errorf("--nats %q is not the URL of a NATS server; give tls://HOST:PORT, "+
				"without user or password: dploda's nodes are known by their keys", text)
		}
		if first == "" {
			first = net.JoinHostPort(u.Hostname(), u.Port())
		}
	}
	return first, nil
}
