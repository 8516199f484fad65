package replica

import (
	"errors"
	"log/slog"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"
)

// fullStore takes no term or vote while it is full.
type fullStore struct {
	*raft.InmemStore
	full atomic.Bool
}

func (f *fullStore) SetUint64(key []byte, value uint64) error {
	if f.full.Load() {
		return syscall.ENOSPC
	}
	return f.InmemStore.SetUint64(key, value)
}

// TestATermWaitsForRoom: raft panics where a term cannot be written. It waits, and
// says so, until there is room or the replica ends.
func TestATermWaitsForRoom(t *testing.T) {
	for _, ends := range []bool{false, true} {
		store, stop := &fullStore{InmemStore: raft.NewInmemStore()}, make(chan struct{})
		p := &patient{StableStore: store, log: slog.New(slog.DiscardHandler), stop: stop}
		if err := p.SetUint64(currentTerm, 3); err != nil || p.trouble() != nil {
			t.Fatal(err, p.trouble())
		}
		store.full.Store(true)
		var written atomic.Bool
		done := make(chan struct{})
		go func() {
			defer close(done)
			err := p.SetUint64(currentTerm, 4)
			written.Store(err == nil)
		}()
		eventually(t, "the trouble is told", func() bool { return errors.Is(p.trouble(), syscall.ENOSPC) })
		if ends {
			close(stop)
		} else {
			store.full.Store(false)
		}
		<-done
		term, err := store.GetUint64(currentTerm)
		if want := map[bool]uint64{false: 4, true: 3}[ends]; err != nil || term != want || written.Load() == ends {
			t.Errorf("the end of the replica: %v; term %d, %v, written %v", ends, term, err, written.Load())
		}
	}
}
