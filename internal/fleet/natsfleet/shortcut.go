package natsfleet

import (
	"slices"

	"github.com/dploda/dploda/internal/network/wire"
)

var _ wire.Shortcut = (*Fleet)(nil)

// Parameters implements wire.Shortcut. From then on the member is only told of releases, unless others need them sent.
func (f *Fleet) Parameters(worker, session string, p *wire.Part) ([]byte, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	m := f.memberOf(worker, session, p.Term)
	if m == nil || m.transfer == nil || m.transfer.sequence != p.Sequence || m.transfer.release.StateHash != p.State {
		return nil, false
	}
	m.inProcess = true
	return m.transfer.release.Parameters, true
}

// TakeChunk implements wire.Shortcut.
func (f *Fleet) TakeChunk(worker, session string, term uint64, header wire.Chunk, payload []byte) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.memberOf(worker, session, term) == nil {
		return false
	}
	if f.step != nil {
		if rank := slices.Index(f.step.ring, worker); rank >= 0 {
			f.collect(rank, header, payload)
		}
	}
	return true
}

// memberOf returns the member that a worker is in this session and term, or nil.
func (f *Fleet) memberOf(worker, session string, term uint64) *member {
	if m := f.members[worker]; m != nil && m.session == session && term == f.o.Term && !f.closed {
		return m
	}
	return nil
}

// allInProcess reports whether none of the members needs a release's data over the bus.
func allInProcess(members []*member) bool {
	return !slices.ContainsFunc(members, func(m *member) bool { return !m.inProcess })
}
