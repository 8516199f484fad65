package replica

import (
	"log/slog"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// writeAgain is how long a replica waits before it tries a full disk again.
const writeAgain = 250 * time.Millisecond

// patient is raft's own file of terms and votes on a disk that may be full. raft
// panics if it cannot write its term, and must not go on without it: one that
// forgets its vote could vote twice. So raft waits here, in no majority and leading
// nobody, until there is room.
type patient struct {
	raft.StableStore
	log    *slog.Logger
	stop   <-chan struct{} // the replica ends
	failed atomic.Pointer[error]

	writing sync.Mutex // terms grow: what came first is written first
}

func (p *patient) Set(key, value []byte) error {
	return p.until(func() error { return p.StableStore.Set(key, value) })
}

func (p *patient) SetUint64(key []byte, value uint64) error {
	return p.until(func() error { return p.StableStore.SetUint64(key, value) })
}

func (p *patient) until(write func() error) error {
	p.writing.Lock()
	defer p.writing.Unlock()
	err := write()
	if err == nil {
		return nil
	}
	p.failed.Store(&err)
	p.log.Error("this replica cannot write its ledger, and takes no part until it can; make room on its disk", "cause", err)
	for err != nil {
		select {
		case <-p.stop:
			// The only way out of raft without the term that is no panic: its goroutine
			// is about to end anyway.
			runtime.Goexit()
		case <-time.After(writeAgain):
		}
		err = write()
	}
	p.failed.Store(nil)
	p.log.Warn("this replica can write its ledger again")
	return nil
}

// trouble is why a term or vote could not be written, while it waits.
func (p *patient) trouble() error {
	if failed := p.failed.Load(); failed != nil {
		return *failed
	}
	return nil
}

// Trouble is why this replica cannot write its log, at the moment; nil if it can.
func (n *Node) Trouble() error {
	if err := n.terms.trouble(); err != nil {
		return err
	}
	return n.logs.cause(nil)
}
