package coordinator

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/internal/replica"
	"github.com/dploda/dploda/internal/replica/blobs"
	"github.com/dploda/dploda/internal/replica/peer"
)

// shared implements Replicas for a cluster's replica: it adds a handler for each path to package blobs.
type shared struct {
	*blobs.Node
	log *slog.Logger

	mu       sync.Mutex
	handlers map[string]*handler
	told     map[string]time.Time // when the log last said that a replica takes no files
}

type handler struct {
	take func(context.Context, checkpoint.Ref, []checkpoint.Section) ([]byte, error)
}

func newShared(stateDir string, node *replica.Node, port *peer.Port, log *slog.Logger) (_ *shared, err error) {
	s := &shared{log: log, handlers: map[string]*handler{}, told: map[string]time.Time{}}
	s.Node, err = blobs.Open(blobs.Options{
		Dir: stateDir, Self: node.ID(), Servers: node.Servers, Term: node.Term,
		Client:  port.Client,
		Arrived: s.arrived, Trouble: s.trouble,
	})
	return s, err
}

func (s *shared) arrived(ctx context.Context, a blobs.Arrival) ([]byte, error) {
	s.mu.Lock()
	h := s.handlers[a.Path]
	s.mu.Unlock()
	if h == nil {
		return nil, nil
	}
	return h.take(ctx, a.Ref, a.Sections)
}

// tellAgain is the least time between two log lines about a replica that accepts no files. A line for each step would
// fill the disk, and reveal how long each step took.
const tellAgain = time.Minute

func (s *shared) trouble(t blobs.Trouble) {
	if t.Disagrees {
		s.log.Error("a replica comes to another state of the optimizer than the leader: stop it and compare its machine and version", "replica", t.Replica)
		return
	}
	s.mu.Lock()
	silent := time.Since(s.told[t.Replica]) < tellAgain
	if !silent {
		s.told[t.Replica] = time.Now()
	}
	s.mu.Unlock()
	if silent {
		return
	}
	s.log.Warn("a replica did not take a file; it will fetch it", "replica", t.Replica, "cause", t.Err)
}

func (s *shared) Handle(path string, take func(context.Context, checkpoint.Ref, []checkpoint.Section) ([]byte, error)) (stop func()) {
	h := &handler{take}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.handlers[path] = h
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.handlers[path] == h {
			delete(s.handlers, path)
		}
	}
}

func (s *shared) Publish(ctx context.Context, term uint64, path, label string, sections []checkpoint.Section, want func() []byte) (checkpoint.Ref, error) {
	ref, err := s.Put(ctx, term, path, label, sections, want)
	return ref, deposedBy(err)
}

// Find implements Replicas.
func (s *shared) Find(ctx context.Context, term uint64, path, label string) (checkpoint.Ref, bool, error) {
	ref, _, err := s.Node.Find(ctx, term, path, label)
	if errors.Is(err, blobs.ErrNotFound) {
		return ref, false, nil
	}
	return ref, err == nil, deposedBy(err)
}

func (s *shared) PublishPrivate(ctx context.Context, term uint64, path string, content []byte) error {
	return deposedBy(s.PutPrivate(ctx, term, path, content))
}

// FetchPrivate implements Replicas.
func (s *shared) FetchPrivate(ctx context.Context, path string, hash [32]byte) error {
	_, err := s.Node.FetchPrivate(ctx, path, hash)
	return err
}

// deposedBy wraps err in ErrDeposed if it says that the replicas follow another leader, or that there is no majority.
// The caller must then check who leads before anything else.
func deposedBy(err error) error {
	if errors.Is(err, blobs.ErrDeposed) || errors.Is(err, blobs.ErrNoQuorum) {
		return fmt.Errorf("%w: %w", ErrDeposed, err)
	}
	return err
}
