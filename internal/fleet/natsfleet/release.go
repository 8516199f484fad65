package natsfleet

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/network/seal"
	"github.com/dploda/dploda/internal/network/wire"
)

// window is how many parts may be under way before the slowest receiver has
// acknowledged the first: 16 of 128 KiB lose nothing and cost no time, where
// without a window a third was lost.
const window = 16

// release is the newest parameters, kept for those that join later.
type release struct {
	fleet.Release
	digest func() [32]byte // computed once, and only if the parameters travel
}

// transfer sends the newest release to some members on one subject.
type transfer struct {
	subject   string
	sequence  uint64
	release   *release
	signature [64]byte // of what all parts have in common
	announces bool     // the one part has neither data nor digest, since all receivers are in this process
	next      uint64   // offset of the next part
	whole     bool     // all parts are sent
	receivers map[*member]bool
	done      chan struct{} // closed when no receiver is left
}

// Release implements fleet.Fleet.
func (f *Fleet) Release(ctx context.Context, r fleet.Release) error {
	if !wire.ValidName(r.Phase) {
		return fmt.Errorf("fleet: %q cannot name a phase", r.Phase)
	}
	if uint64(len(r.Parameters)) > wire.MaxParameters {
		return fmt.Errorf("fleet: %d bytes of parameters, more than %d", len(r.Parameters), uint64(wire.MaxParameters))
	}
	newest := &release{r, sync.OnceValue(func() [32]byte { return sha256.Sum256(r.Parameters) })}
	f.mu.Lock()
	travels := !allInProcess(slices.Collect(maps.Values(f.members)))
	f.mu.Unlock()
	if travels {
		newest.digest() // before the lock is taken again
	}
	t, err := f.broadcast(newest)
	if err != nil {
		return err
	}
	select {
	case <-t.done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// broadcast starts the transfer to all that have loaded their tasks.
func (f *Fleet) broadcast(r *release) (*transfer, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.usable(); err != nil {
		return nil, err
	}
	if f.newest != nil && f.newest.Phase != r.Phase {
		f.stepping = nil
	}
	f.newest = r
	f.works.queue.ForgetPaces()
	f.sequence++
	f.endPieces(r.StateHash, nil)
	var all []*member
	for _, m := range f.members {
		switch {
		case m.speed == 0:
		case m.peer.SamplingOnly:
			f.share(m)
		default:
			all = append(all, m)
		}
	}
	return f.transferTo(f.subjects.All(), all...), nil
}

// transferTo replaces whatever was under way to these members.
func (f *Fleet) transferTo(subject string, members ...*member) *transfer {
	t := &transfer{
		subject: subject, sequence: f.sequence, release: f.newest,
		announces: len(f.newest.Parameters) > wire.PartSize && allInProcess(members),
		receivers: map[*member]bool{}, done: make(chan struct{}),
	}
	t.signature = seal.SignRelease(f.identity, f.subjects.Run, f.partOf(t))
	for _, m := range members {
		f.leaveTransfer(m)
		f.works.queue.Pause(m.name)
		t.receivers[m] = true
		m.transfer, m.acked, m.progress = t, 0, time.Now()
	}
	if len(members) == 0 {
		close(t.done)
		return t
	}
	f.pump(t)
	return t
}

// pump sends the parts for which there is credit.
func (f *Fleet) pump(t *transfer) {
	if t.whole {
		return
	}
	total := uint64(len(t.release.Parameters))
	if t.announces {
		total = 0
	}
	credit := total
	for m := range t.receivers {
		credit = min(credit, m.acked)
	}
	for !t.whole && t.next < credit+window*wire.PartSize {
		end := min(t.next+wire.PartSize, total)
		part := f.partOf(t)
		part.Offset, part.Data, part.Signature = t.next, t.release.Parameters[t.next:end], t.signature
		f.publish(t.subject, part)
		t.next, t.whole = end, end == total
	}
}

// partOf is what all parts of a transfer have in common. They are released and
// travel in the clear.
func (f *Fleet) partOf(t *transfer) *wire.Part {
	p := &wire.Part{
		Term: f.o.Term, Sequence: t.sequence, Phase: t.release.Phase, Step: t.release.Step, State: t.release.StateHash,
		Total: uint64(len(t.release.Parameters)),
	}
	if !t.announces {
		p.Digest = t.release.digest()
	}
	return p
}

// acknowledged takes credit back, or welcomes a member that has loaded all.
func (f *Fleet) acknowledged(m *member, a *wire.Ack) {
	t := m.transfer
	if t == nil || t.sequence != a.Sequence {
		return
	}
	if a.Bytes > m.acked {
		m.acked, m.progress = a.Bytes, time.Now()
	}
	if !a.Loaded {
		f.pump(t)
		return
	}
	f.leaveTransfer(m)
	if a.Speed > 0 {
		m.speed = a.Speed
	}
	if !m.joined {
		f.join(m)
	} else if a.Speed > 0 {
		f.announce(m, fleet.Speed{Worker: m.name, Speed: a.Speed})
	}
	f.carryOut(f.works.queue.Ready(m.name))
}

// leaveTransfer takes a member out of what is under way to it, which must not
// wait for it any longer.
func (f *Fleet) leaveTransfer(m *member) {
	t := m.transfer
	if t == nil {
		return
	}
	m.transfer = nil
	delete(t.receivers, m)
	if len(t.receivers) == 0 {
		close(t.done)
		return
	}
	f.pump(t)
}
