package coordinator

import (
	"context"
	"errors"
	"path/filepath"
	"sync"

	"github.com/dploda/dploda/checkpoint"
)

// Replicas copies between the replicas what is too large or too secret for the raft log: noised sums, checkpoints,
// a run's files and key, and the images' tags. Paths are relative to the state folder, with slashes.
//
// A publisher names the term in which it leads. A replica accepts nothing from a term below the highest that it has
// seen. So once a new leader has asked a replica, nothing that a deposed leader still sends can change the answer.
type Replicas interface {
	// Store returns this replica's store under path, which receives what other replicas publish.
	Store(path string) (*checkpoint.Store, error)
	// Publish stores sections here and on the other replicas, and returns when a majority has them durably. A replica
	// does not count if its handler's answer is neither empty nor what want returns. want may be nil. It may block, and
	// may still be called after Publish has returned.
	Publish(ctx context.Context, term uint64, path, label string, sections []checkpoint.Section, want func() []byte) (checkpoint.Ref, error)
	// Find fetches a whole file with this label from any replica that has one. It returns false if no reachable replica
	// does.
	Find(ctx context.Context, term uint64, path, label string) (checkpoint.Ref, bool, error)
	// Fetch brings one file here, if it is missing or damaged.
	Fetch(ctx context.Context, path string, ref checkpoint.Ref) error
	// Handle calls take for each file that another replica publishes under path, once it is durable here, until stop is
	// called.
	Handle(path string, take func(ctx context.Context, ref checkpoint.Ref, sections []checkpoint.Section) ([]byte, error)) (stop func())
	// PublishPrivate makes a file of mode 0600 durable here and on a majority of
	// replicas.
	PublishPrivate(ctx context.Context, term uint64, path string, content []byte) error
	// FetchPrivate fetches a private file from any replica that has it with this hash. The zero hash accepts any
	// content.
	FetchPrivate(ctx context.Context, path string, hash [32]byte) error
}

// alone implements Replicas for a site without a cluster.
type alone struct {
	stateDir string
	mu       sync.Mutex
	stores   map[string]*checkpoint.Store
}

func newAlone(stateDir string) *alone {
	return &alone{stateDir: stateDir, stores: map[string]*checkpoint.Store{}}
}

func (a *alone) Store(path string) (*checkpoint.Store, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if s := a.stores[path]; s != nil {
		return s, nil
	}
	s, err := checkpoint.OpenStore(filepath.Join(a.stateDir, filepath.FromSlash(path)))
	if err == nil {
		a.stores[path] = s
	}
	return s, err
}

func (a *alone) Publish(_ context.Context, _ uint64, path, label string, sections []checkpoint.Section, _ func() []byte) (checkpoint.Ref, error) {
	s, err := a.Store(path)
	if err != nil {
		return checkpoint.Ref{}, err
	}
	return s.Put(label, sections)
}

func (a *alone) Find(context.Context, uint64, string, string) (checkpoint.Ref, bool, error) {
	return checkpoint.Ref{}, false, nil
}

var errNobodyElse = errors.New("there is no other replica to fetch it from")

func (a *alone) Fetch(context.Context, string, checkpoint.Ref) error { return errNobodyElse }

func (a *alone) Handle(string, func(context.Context, checkpoint.Ref, []checkpoint.Section) ([]byte, error)) func() {
	return func() {}
}

func (a *alone) PublishPrivate(context.Context, uint64, string, []byte) error { return errNobodyElse }

func (a *alone) FetchPrivate(context.Context, string, [32]byte) error { return errNobodyElse }
